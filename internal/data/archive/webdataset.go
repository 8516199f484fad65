package archive

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

// WebDataset keeps samples in tar archives as files of one name with several endings:
// 000017.jpg is an image, 000017.cls its class as a number, 000017.txt the same in words or a
// caption, 000017.json what else is known. A name ends with its first dot.

// sampleFacts are the endings of files that tell of an image.
var sampleFacts = map[string]string{"cls": "label", "class": "label", "label": "label", "txt": "text", "json": ""}

const (
	maxFacts    = 1 << 20 // bytes of a file that tells of an image
	longestName = 32      // bytes of a text that is a class; a caption is longer
)

// asSamples makes a record for each image that has sidecars. A record depends on its own sample alone.
func (c *contents) asSamples() *contents {
	facts := map[string][]*Entry{} // by the name of the sample
	var images []*Entry
	c.sidecars = map[*Entry]bool{}
	for _, f := range c.files {
		name, ending := sampleName(f.name)
		if _, tells := sampleFacts[ending]; tells && f.mode.IsRegular() {
			if i := slices.IndexFunc(facts[name], func(other *Entry) bool { return strings.EqualFold(other.name, f.name) }); i >= 0 {
				c.duplicates = append(c.duplicates, duplicate{cleanPath(f.name), *facts[name][i], *f})
			}
			facts[name], c.sidecars[f] = append(facts[name], f), true
		} else {
			images = append(images, f)
		}
	}
	belong := 0
	for _, f := range images {
		name, _ := sampleName(f.name)
		belong += min(len(facts[name]), 1)
	}
	c.sharded = 2*belong > len(images)
	if belong == 0 {
		return c
	}
	c.records = func(yield func(record) error) error {
		for _, f := range images {
			name, _ := sampleName(f.name)
			all, err := readFacts(facts[name])
			if err != nil {
				return err
			}
			if err := yield(record{f.name, all}); err != nil {
				return err
			}
		}
		return nil
	}
	return c
}

// hideSidecars sets the files aside that the records of an archive in a folder stand for.
func (a FS) hideSidecars(c *contents, folder string, from *origin) {
	c.files = slices.DeleteFunc(c.files, func(f *Entry) bool {
		if c.sidecars[f] {
			f.origin, a.sidecars[cleanPath(path.Join(folder, cleanPath(f.name)))] = from, f
		}
		return c.sidecars[f]
	})
}

// ShowSidecars makes them files again, since they may be annotations, if test is nil or true of the beginning of one.
// It tests up to a thousand, and reports whether it shows any.
func (a FS) ShowSidecars(test func(file string, head []byte) bool) bool {
	files := slices.Sorted(maps.Keys(a.sidecars))
	shown := test == nil
	for i := 0; i < len(files) && !shown; i += 1 + len(files)/1000 {
		if r, err := a.sidecars[files[i]].open(); err == nil {
			head, _ := io.ReadAll(io.LimitReader(r, 1<<16)) // what cannot be read passes no test
			r.Close()
			shown = test(files[i], head)
		}
	}
	if !shown || files == nil {
		return false
	}
	for _, file := range files {
		_ = a.add(file, a.sidecars[file]) // where a folder has its name, it is missing
	}
	clear(a.sidecars)
	a.sort()
	return true
}

// sampleName parts a path at the first dot of the file's name.
func sampleName(at string) (name, ending string) {
	folder, file := path.Split(at)
	name, ending, _ = strings.Cut(file, ".")
	return folder + name, strings.ToLower(ending)
}

func readFacts(files []*Entry) (map[string]any, error) {
	all := map[string]any{}
	for _, f := range files {
		r, err := f.open()
		if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(io.LimitReader(r, maxFacts+1))
		r.Close()
		if err == nil && len(content) > maxFacts {
			err = fmt.Errorf("it has more than %d bytes", maxFacts)
		}
		if err != nil {
			return nil, fmt.Errorf("%s cannot be read: %w", f.name, err)
		}
		_, ending := sampleName(f.name)
		key := sampleFacts[ending]
		if ending == "txt" && len(files) == 1 && len(content) <= longestName {
			all["label"] = strings.TrimSpace(string(content)) // nothing else says the class
		}
		if key != "" {
			all[key] = strings.TrimSpace(string(content))
			continue
		}
		var more map[string]json.RawMessage // numbers as they are written
		if err := json.Unmarshal(content, &more); err != nil {
			return nil, fmt.Errorf("%s is no JSON object", f.name)
		}
		for key, value := range more {
			if _, ok := all[key]; !ok {
				all[key] = value
			}
		}
	}
	return all, nil
}
