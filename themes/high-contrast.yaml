# The high-contrast theme: pure colours on black, at least 7:1 everywhere (WCAG 2.2 AAA).
# The schema is in themes/README.md.
styles:
  text: { fg: "#ffffff", bg: "#000000" }
  dim: { fg: "#d0d0d0" }
  title: { fg: "#00ffff", bold: true }
  header: { fg: "#ffffff", bold: true, underline: true }
  rule: { fg: "#ffffff" }
  selection: { fg: "#ffffff", bg: "#00007a", bold: true, underline: true }
  good: { fg: "#00ff66" }
  warning: { fg: "#ffff00", bold: true }
  critical: { fg: "#ffa8a8", bold: true, underline: true }
  stale: { fg: "#d0d0d0", underline: true }
  key: { fg: "#00ffff", bold: true }
  dialog: { fg: "#ffffff", bg: "#000000" }
  input: { fg: "#000000", bg: "#ffffff" }
  button: { fg: "#ffffff", bg: "#303030" }
  focus: { fg: "#000000", bg: "#ffff00", bold: true }
  publish: { fg: "#8cb8ff" }
  deliver: { fg: "#ff87d7" }
  ack: { fg: "#d0a8ff" }
  depth: { fg: "#00e8ff" }
  confirm: { fg: "#b0c0ff" }
  unacked: { fg: "#e0b0ff" }
  meter: { fg: "#a0d0ff" }
  border: { fg: "#c0c0c0" }
  focusBorder: { fg: "#00ffff" }
  badge: { fg: "#e0b0ff", bold: true }
