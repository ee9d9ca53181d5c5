package print

// Formats lists the first three formats as the value of a flag.
//
// Deprecated: Use AllFormats.
const Formats = "table|plain|json"
