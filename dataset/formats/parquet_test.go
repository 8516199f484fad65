package formats

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/parquet-go/parquet-go"
)

// The lists are longer than what is read at once, so that some span two reads.
func TestListsInParquet(t *testing.T) {
	type objects struct {
		Category []int32 `parquet:"category,list"`
	}
	type row struct {
		Found   []string `parquet:"found,list"`
		Objects objects  `parquet:"objects"`
	}
	rows := make([]row, 1000)
	for i := range rows {
		rows[i] = row{[]string{"a", "b", "c"}[:i%4], objects{[]int32{int32(i), 7}}}
	}
	var b bytes.Buffer
	if err := parquet.Write(&b, rows, parquet.MaxRowsPerRowGroup(900)); err != nil {
		t.Fatal(err)
	}
	file, err := openParquet(bytes.NewReader(b.Bytes()), int64(b.Len()), 1<<20, false)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	err = file.Facts(func(i int64, facts map[string]any) error {
		if n++; fmt.Sprint(facts["found"], facts["objects.category"]) != fmt.Sprint(rows[i].Found, rows[i].Objects.Category) {
			t.Fatalf("row %d is %v", i, facts)
		}
		return nil
	})
	if err != nil || n != len(rows) {
		t.Errorf("%d rows, %v", n, err)
	}
}
