# The dark theme. A background that is left out is that of "text".
# All letters keep a contrast of at least 4.5:1 to what is behind them.
styles:
  text: { fg: "#d7dce2", bg: "#12161b" }
  dim: { fg: "#98a4b1" }
  title: { fg: "#7cc7ff", bold: true }
  header: { fg: "#a9b6c4", bold: true }
  rule: { fg: "#7a8592" }
  selection: { fg: "#ffffff", bg: "#173a5e", bold: true }
  good: { fg: "#5fd38d" }
  warning: { fg: "#ffc24b", bold: true }
  critical: { fg: "#ff7b72", bold: true }
  stale: { fg: "#98a4b1" }
  key: { fg: "#7cc7ff", bold: true }
  dialog: { fg: "#e6eaef", bg: "#222a33" }
  input: { fg: "#ffffff", bg: "#35404d" }
  button: { fg: "#e6eaef", bg: "#2e3843" }
  focus: { fg: "#0b0f14", bg: "#7cc7ff", bold: true }
  publish: { fg: "#6cb6ff" }
  deliver: { fg: "#56d4dd" }
  ack: { fg: "#b9a5ff" }
  depth: { fg: "#f0a0dc" }
  confirm: { fg: "#9fb0ff" }
  unacked: { fg: "#d2a8ff" }
  meter: { fg: "#7fa8d4" }
  border: { fg: "#4a5563" }
  focusBorder: { fg: "#7cc7ff" }
  badge: { fg: "#c5b3ff", bold: true }
