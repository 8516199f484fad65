package hub

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/system/disk"
)

// The variables of huggingface_hub that are honoured.
const (
	// endpointVariable is the address of the Hugging Face Hub or of a mirror, for models named hf:….
	endpointVariable = "HF_ENDPOINT"
	// tokenVariable is the access token for private or gated models, which is sent to that address alone.
	tokenVariable = "HF_TOKEN"
	// legacyTokenVariable is the earlier name of HF_TOKEN, and is read if that is not set.
	legacyTokenVariable = "HUGGING_FACE_HUB_TOKEN"
	// tokenPathVariable is the file that holds the token otherwise; by default $HF_HOME/token.
	tokenPathVariable = "HF_TOKEN_PATH"
	// anonymousVariable, set to 1, keeps the token from being sent.
	anonymousVariable = "HF_HUB_DISABLE_IMPLICIT_TOKEN"
	// offlineVariable, set to 1, takes models from the cache only.
	offlineVariable = "HF_HUB_OFFLINE"
	// legacyOfflineVariable is the earlier name of HF_HUB_OFFLINE, and is read if that is not set.
	legacyOfflineVariable = "TRANSFORMERS_OFFLINE"
	// homeVariable is the folder of the hub's cache and token; by default $XDG_CACHE_HOME/huggingface.
	homeVariable = "HF_HOME"
	// cacheVariable is the cache of downloaded models; by default $HF_HOME/hub.
	cacheVariable = "HF_HUB_CACHE"
	// legacyCacheVariable is the earlier name of HF_HUB_CACHE, and is read if that is not set.
	legacyCacheVariable = "HUGGINGFACE_HUB_CACHE"
	// timeoutVariable is for how many seconds the hub may be silent; by default 10.
	timeoutVariable = "HF_HUB_DOWNLOAD_TIMEOUT"
)

// FromEnvironment returns a client with the settings that huggingface_hub would have.
func FromEnvironment() (*Client, error) {
	path := func(variable string) string { return expand(os.Getenv(variable)) }
	home, named := path(homeVariable), cmp.Or(path(cacheVariable), path(legacyCacheVariable))
	if home == "" {
		cache := expand(os.Getenv("XDG_CACHE_HOME"))
		if cache == "" { // also on macOS
			user, err := os.UserHomeDir()
			if err != nil && named == "" {
				return nil, err
			}
			cache = filepath.Join(user, ".cache")
		}
		home = filepath.Join(cache, "huggingface")
	}
	token, _ := disk.ReadAtMost(cmp.Or(path(tokenPathVariable), filepath.Join(home, "token")), 1<<12) // most have none
	seconds, _ := strconv.ParseUint(os.Getenv(timeoutVariable), 10, 31)
	cache, err := filepath.Abs(cmp.Or(named, filepath.Join(home, "hub")))
	return &Client{
		Endpoint:  strings.TrimRight(cmp.Or(os.Getenv(endpointVariable), "https://huggingface.co"), "/"),
		Token:     strings.TrimSpace(cmp.Or(os.Getenv(tokenVariable), os.Getenv(legacyTokenVariable), string(token))),
		Cache:     cache,
		Offline:   isTrue(os.Getenv(offlineSwitch())),
		Anonymous: isTrue(os.Getenv(anonymousVariable)),
		Timeout:   time.Duration(cmp.Or(seconds, 10)) * time.Second,
		Retries:   5,
		Backoff:   time.Second,
	}, err
}

var reference = regexp.MustCompile(`\$\w+|\$\{[^}]*\}|%\w+%`)

// expand is Python's expanduser and expandvars: a variable that is not set stays as it is written.
func expand(path string) string {
	if path == "~" {
		path = "~/"
	}
	return reference.ReplaceAllStringFunc(disk.Find(path, ""), func(written string) string {
		if value, set := os.LookupEnv(strings.Trim(written, "${}%")); set && (written[0] == '$' || runtime.GOOS == "windows") {
			return value
		}
		return written
	})
}

// offlineSwitch is the variable that decides whether the hub is asked.
func offlineSwitch() string {
	if os.Getenv(offlineVariable) == "" && os.Getenv(legacyOfflineVariable) != "" {
		return legacyOfflineVariable
	}
	return offlineVariable
}

func isTrue(value string) bool {
	return slices.Contains([]string{"1", "ON", "YES", "TRUE"}, strings.ToUpper(value))
}
