package sums

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// This file knows what git, the Hugging Face Hub, zip and file managers do to a folder that they carry.

// AttributesFile tells git how to treat a folder's files.
const AttributesFile = ".gitattributes"

// attributes keeps git from changing line ends. The file replaces the one that the Hub puts into a new repository, so
// it repeats that one's rules for our kinds of files: the Hub refuses a push that has them outside LFS.
const attributes = `# The hashes in SHA256SUMS hold only if git leaves line ends alone.
* -text
*.safetensors filter=lfs diff=lfs merge=lfs -text
*.npz filter=lfs diff=lfs merge=lfs -text
*.parquet filter=lfs diff=lfs merge=lfs -text
*.png filter=lfs diff=lfs merge=lfs -text
*tfevents* filter=lfs diff=lfs merge=lfs -text
`

// WriteAttributes stores AttributesFile in a folder.
func WriteAttributes(folder string) error {
	return disk.Write(filepath.Join(folder, AttributesFile), []byte(attributes))
}

// A trace is a kind of file that a program leaves in a folder. It is known by its content too, so that no image or
// model can hide under its name.
type trace struct {
	by       string
	name     *regexp.Regexp
	maxBytes int64
	content  func([]byte) bool
}

func matches(pattern string) func([]byte) bool { return regexp.MustCompile(pattern).Match }

func beginsWith(magic string) func([]byte) bool {
	return func(content []byte) bool { return bytes.HasPrefix(content, []byte(magic)) }
}

// attributeLines matches comments, and rules with the attributes that concern line ends and Git LFS.
const attributeLines = `^((#[\t -~]*|("[^"\n]+"|\S+)([ \t]+([-!]?(text|diff|merge|filter|binary|lockable|crlf)|(text|eol|diff|merge|filter)=[a-z]+))+)?[ \t]*\r?(\n|$))*$`

var traces = []trace{
	{"git", regexp.MustCompile(`^\.gitattributes$`), 1 << 24, matches(attributeLines)},
	{"git", regexp.MustCompile(`^\.git$`), 1 << 12, matches(`^gitdir: [^\n]+\n?$`)},
	{"the Hugging Face Hub", regexp.MustCompile(`^\.cache/huggingface/(\.gitignore|CACHEDIR\.TAG|.+\.(metadata|lock))$`), 1 << 9, matches(`^[\t\r\n -~]*$`)},
	{"the Hugging Face Hub", regexp.MustCompile(`^\.cache/huggingface/trees/[0-9a-f]{40}\.json$`), 1 << 28, json.Valid},
	{"macOS", regexp.MustCompile(`(^|/)\.DS_Store$`), 1 << 20, beginsWith("\x00\x00\x00\x01Bud1")},
	{"macOS", regexp.MustCompile(`(^|/)\._[^/]+$`), 1 << 12, beginsWith("\x00\x05\x16\x07")},
	{"Windows", regexp.MustCompile(`[:\x{f03a}]Zone\.Identifier$`), 1 << 12, beginsWith("[ZoneTransfer]")},
}

// leftBy names the program that has left a file of the folder, or returns "" if the file is no such trace.
func leftBy(folder, name string) string {
	for _, t := range traces {
		if !t.name.MatchString(name) {
			continue
		}
		content, err := disk.ReadRegular(filepath.Join(folder, name), t.maxBytes)
		if err == nil && t.content(content) {
			return t.by
		}
	}
	return ""
}

// IsCache reports whether a name is that of a cache which a program fills by itself. It may hold pictures or code that
// no list vouches for, so it counts as an extra file.
func IsCache(name string) bool {
	base := strings.ToLower(path.Base(name))
	return base == "thumbs.db" || base == "desktop.ini" ||
		strings.HasPrefix(name, ".cache/huggingface/") || strings.Contains("/"+name, "/__pycache__/")
}

// isClone reports whether a folder is the top of a git repository.
func isClone(folder string) bool {
	return disk.Exists(folder, ".git", "HEAD") && disk.Exists(folder, ".git", "objects") && disk.Exists(folder, ".git", "refs")
}

const pointerStart = "version https://git-lfs.github.com/spec/v1"

// ErrPointer is the cause of an error about a file that IsPointer.
var ErrPointer = errors.New("is a Git LFS pointer, and not the file itself: " + PointerRemedy)

// PointerRemedy says how to get the files that Git LFS has not fetched.
const PointerRemedy = "install Git LFS and run 'git lfs pull' in the clone, or fetch the folder with 'hf download'"

// maxPointerBytes is the limit that the specification of Git LFS sets.
const maxPointerBytes = 1 << 10

// IsPointer reports whether content is what Git LFS leaves in the place of a file that it has not fetched.
func IsPointer(content []byte) bool {
	return len(content) <= maxPointerBytes && bytes.HasPrefix(content, []byte(pointerStart))
}

// pointsTo reports whether a file is a pointer to the content with this hash.
func pointsTo(file string, hash Hash) bool {
	content, err := disk.ReadRegular(file, maxPointerBytes)
	return err == nil && IsPointer(content) && bytes.Contains(content, fmt.Appendf(nil, "\noid sha256:%x", hash))
}

// maxTextBytes bounds a file whose line ends are tried both ways.
const maxTextBytes = 1 << 28

// hasOtherLineEnds reports whether a file is text that would have this hash with the line ends of another system.
func hasOtherLineEnds(file string, hash Hash) bool {
	content, err := disk.ReadRegular(file, maxTextBytes)
	if err != nil || bytes.IndexByte(content, 0) >= 0 { // git, too, takes a zero for the sign of a binary file
		return false
	}
	unix := UnixLines(content)
	windows := bytes.ReplaceAll(unix, []byte("\n"), []byte("\r\n"))
	return sha256.Sum256(unix) == hash || sha256.Sum256(windows) == hash
}

// UnixLines returns text with the line ends that dploda writes.
func UnixLines(content []byte) []byte {
	return bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n"))
}
