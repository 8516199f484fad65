// Typecheck type-checks packages and their dependencies from source, for $GOOS and $GOARCH. It
// finds what does not compile on another system in a fraction of the time of a cross build.
package main

import (
	"fmt"
	"os"

	"golang.org/x/tools/go/packages"
)

func main() {
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedTypes | packages.NeedImports | packages.NeedDeps}, os.Args[1:]...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "typecheck:", err)
	}
	if err != nil || packages.PrintErrors(loaded) > 0 {
		os.Exit(1)
	}
}
