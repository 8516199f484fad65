// Package misread advises on stopped runs whose files an earlier release read otherwise.
package misread

// Remedy ends the refusal of a begun run whose files are not read as they were when it began.
const Remedy = "If no file has changed since an earlier release began the run, finish it with release 0.8.0, " +
	"which reads files as those did"
