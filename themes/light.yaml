# The light theme. A background that is left out is that of "text".
# All letters keep a contrast of at least 4.5:1 to what is behind them.
styles:
  text: { fg: "#1d2329", bg: "#fbfbf8" }
  dim: { fg: "#4f5963" }
  title: { fg: "#004f9a", bold: true }
  header: { fg: "#3b4753", bold: true }
  rule: { fg: "#6a747f" }
  selection: { fg: "#0b0f14", bg: "#cfe3f9", bold: true }
  good: { fg: "#17692f" }
  warning: { fg: "#8a4b00", bold: true }
  critical: { fg: "#b3151c", bold: true }
  stale: { fg: "#4f5963" }
  key: { fg: "#004f9a", bold: true }
  dialog: { fg: "#1d2329", bg: "#e6e9ee" }
  input: { fg: "#000000", bg: "#ffffff", underline: true }
  button: { fg: "#1d2329", bg: "#d3d9e0" }
  focus: { fg: "#ffffff", bg: "#004f9a", bold: true }
  publish: { fg: "#1868c4" }
  deliver: { fg: "#00727f" }
  ack: { fg: "#6a30a8" }
  depth: { fg: "#a0268c" }
  confirm: { fg: "#3f4fc4" }
  unacked: { fg: "#7d3fc0" }
  meter: { fg: "#3a6ea5" }
  border: { fg: "#a9b2bc" }
  focusBorder: { fg: "#0b63c4" }
  badge: { fg: "#5b3fb0", bold: true }
