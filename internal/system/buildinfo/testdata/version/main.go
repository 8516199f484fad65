// Version prints the version that it was built with.
package main

import (
	"fmt"

	"github.com/dploda/dploda/internal/system/buildinfo"
)

func main() { fmt.Println(buildinfo.Version) }
