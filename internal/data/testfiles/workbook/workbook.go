// Package workbook makes Excel files for tests. It is apart from testfiles so that
// other tests need not link excelize.
package workbook

import (
	"fmt"
	"testing"

	"github.com/xuri/excelize/v2"
)

// Of returns a workbook with these rows on its one sheet.
func Of(t testing.TB, rows [][]any) []byte {
	t.Helper()
	book := excelize.NewFile()
	for i, row := range rows {
		if err := book.SetSheetRow("Sheet1", fmt.Sprintf("A%d", i+1), &row); err != nil {
			t.Fatal(err)
		}
	}
	b, err := book.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
