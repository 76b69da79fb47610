# The theme without colours: greys, and weight and underlining where other themes have a hue.
# The schema is in themes/README.md.
styles:
  text: { fg: "#d8d8d8", bg: "#101010" }
  dim: { fg: "#a8a8a8" }
  title: { fg: "#ffffff", bold: true }
  header: { fg: "#bcbcbc", bold: true }
  rule: { fg: "#808080" }
  selection: { fg: "#ffffff", bg: "#3a3a3a", bold: true }
  good: { fg: "#d8d8d8" }
  warning: { fg: "#ffffff", bold: true }
  critical: { fg: "#ffffff", bold: true, underline: true }
  stale: { fg: "#a8a8a8" }
  key: { fg: "#ffffff", bold: true }
  dialog: { fg: "#ececec", bg: "#262626" }
  input: { fg: "#ffffff", bg: "#444444", underline: true }
  button: { fg: "#ececec", bg: "#333333" }
  focus: { fg: "#000000", bg: "#e4e4e4", bold: true }
  publish: { fg: "#ffffff" }
  deliver: { fg: "#8c8c8c" }
  ack: { fg: "#b8b8b8" }
  depth: { fg: "#e0e0e0" }
  confirm: { fg: "#d0d0d0" }
  unacked: { fg: "#b8b8b8" }
  meter: { fg: "#c8c8c8" }
  border: { fg: "#585858" }
  focusBorder: { fg: "#ffffff" }
  badge: { fg: "#d8d8d8", bold: true }
