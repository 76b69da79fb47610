# The light theme. A background that is left out is that of "text".
# All letters keep a contrast of at least 4.5:1 to what is behind them.
# The colours of states and of charts are among the 256 of xterm, so that no terminal has to guess the nearest.
styles:
  text: { fg: "#1d2329", bg: "#fbfbf8" }
  dim: { fg: "#4f5963" }
  title: { fg: "#005f87", bold: true }
  header: { fg: "#3b4753", bold: true }
  rule: { fg: "#6a747f" }
  selection: { fg: "#0b0f14", bg: "#e4eefb", bold: true }
  good: { fg: "#005f00" }
  warning: { fg: "#875f00", bold: true }
  critical: { fg: "#af0000", bold: true }
  stale: { fg: "#4f5963" }
  key: { fg: "#005f87", bold: true }
  dialog: { fg: "#1d2329", bg: "#e6e9ee" }
  input: { fg: "#000000", bg: "#ffffff", underline: true }
  button: { fg: "#1d2329", bg: "#d3d9e0" }
  focus: { fg: "#0b0f14", bg: "#afd7ff", bold: true }
  publish: { fg: "#005faf" }
  deliver: { fg: "#af0087" }
  ack: { fg: "#5f5f87" }
  depth: { fg: "#005f5f" }
  confirm: { fg: "#5f5faf" }
  unacked: { fg: "#5f5f87" }
  meter: { fg: "#5f5f87" }
  border: { fg: "#a9b2bc" }
  focusBorder: { fg: "#005faf" }
  badge: { fg: "#5f5f87", bold: true }
