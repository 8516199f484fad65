package inspect

import (
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/nn/cliptext"
	"github.com/dploda/dploda/internal/system/disk"
)

// A pipeline's text encoder and tokenizer are known by their names: their JSON is another library's, and a vocabulary may have any keys.
var textFiles = append([]string{cliptext.ConfigPath}, cliptext.TokenizerFiles...)

// isTextFile says whether a path is that of one of textFiles.
func isTextFile(path string) bool {
	whole, err := filepath.Abs(path)
	return err == nil && slices.Contains(textFiles, filepath.Base(filepath.Dir(whole))+"/"+filepath.Base(whole))
}

// isTextFolder says whether a folder has one of textFiles.
func isTextFolder(path string) bool {
	return slices.ContainsFunc(textFiles, func(name string) bool {
		file := filepath.Join(path, filepath.Base(name))
		return isTextFile(file) && disk.Exists(file)
	})
}

var inspectTextPart = note("text-encoder-part", "a part of the text encoder and tokenizer by which a pipeline reads prompts")
