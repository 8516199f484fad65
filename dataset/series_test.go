package dataset

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
)

// sliceFile is an axial DICOM image of two pixels, the second of which is its z.
type sliceFile struct {
	patient, study, series string
	number, z              int
}

func (s sliceFile) bytes() []byte { return s.described("") }

func (s sliceFile) described(description string) []byte {
	b := append(make([]byte, 128), "DICM\x02\x00\x10\x00UI\x12\x001.2.840.10008.1.2\x00"...)
	for _, e := range []struct {
		tag   uint32
		value string
	}{
		{0x0008_0018, fmt.Sprint(s.series, ".", s.z)}, {0x0008_0060, "MR"}, {0x0008_103e, description}, {0x0009_0001, strings.Repeat("x", 20_000*(s.z%2))}, {0x0010_0020, s.patient},
		{0x0020_000d, s.study}, {0x0020_000e, s.series}, {0x0020_0013, fmt.Sprint(s.number)}, {0x0020_0032, fmt.Sprint(`0\0\`, s.z)}, {0x0020_0037, `1\0\0\0\1\0`},
		{0x0028_0002, "\x01\x00"}, {0x0028_0004, "MONOCHROME2 "}, {0x0028_0010, "\x01\x00"}, {0x0028_0011, "\x02\x00"}, {0x0028_0100, "\x08\x00"},
		{0x7fe0_0010, string([]byte{255, byte(s.z)})},
	} {
		b = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(b, uint16(e.tag>>16)), uint16(e.tag))
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(e.value))), e.value...)
	}
	return b
}

// seriesFiles are six slices from z upwards, whose names and numbers are in other orders.
func seriesFiles(prefix string, s sliceFile) map[string][]byte {
	files := map[string][]byte{}
	for i, z := range []int{3, 0, 5, 1, 4, 2} {
		one := s
		one.number, one.z = i, s.z+z
		files[fmt.Sprint(prefix, i, ".dcm")] = one.bytes()
	}
	return files
}

func openSeries(t *testing.T, count int, sets ...map[string][]byte) *Opened {
	t.Helper()
	files := map[string][]byte{}
	for _, set := range sets {
		maps.Copy(files, set)
	}
	o, err := Source{Kind: KindFolder, Folder: tree(t, files), Classes: ab, Layout: layout.Layout{Slices: codec.Slices{Count: count}}}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// depthsByUnit describes the units by the z of their images, or gives the refusal.
func depthsByUnit(g Grouping, o *Opened) string {
	u, err := g.Of(o)
	if err == nil {
		err = g.CheckNeighbours(o, u)
	}
	if err != nil {
		return err.Error()
	}
	all := make([][]uint8, u.Len())
	for unit := range all {
		for _, i := range u.Images(unit) {
			all[unit] = append(all[unit], o.Image(int(i))[1])
		}
		slices.Sort(all[unit])
	}
	return fmt.Sprint(all)
}

func TestASeriesIsOneVolumeAndOneUnit(t *testing.T) {
	t.Parallel()
	sets := []map[string][]byte{
		seriesFiles("a/p_", sliceFile{"P", "1.1", "1.1.1", 0, 10}), seriesFiles("a/q_", sliceFile{"Q", "1.2", "1.2.1", 0, 20}), seriesFiles("b/q_", sliceFile{"Q", "1.2", "1.2.2", 0, 30}),
	}
	for _, c := range []struct {
		count     int
		tag, want string
	}{
		{2, "", "[[11 14] [21 24] [31 34]]"},
		{2, "PatientID", "[[11 14] [21 24 31 34]]"},
		{1, "StudyInstanceUID", "[[13] [23 33]]"},
		{0, "SeriesInstanceUID", "[[10 11 12 13 14 15] [20 21 22 23 24 25] [30 31 32 33 34 35]]"},
		{0, "", "each slice would be protected on its own: data.unit_tag: PatientID"},
		{0, "SOPInstanceUID", "[[13] [10] [15]"},
		{1, "SOPInstanceUID", "and of two units"},
	} {
		if got := depthsByUnit(Grouping{Tag: c.tag}, openSeries(t, c.count, sets...)); !strings.Contains(got, c.want) {
			t.Errorf("%d slices by %q: %s", c.count, c.tag, got)
		}
	}
	o := openSeries(t, 2, sets...)
	u, _ := Grouping{}.Of(o)
	if told := o.People(u, false).Detail(); !strings.Contains(told, "the DICOM PatientID") {
		t.Errorf("no patient is proposed: %s", told)
	}
	if foreseen, err := (Grouping{}).Foresee(*o.source); err != nil || foreseen.Len() != 3 {
		t.Errorf("foreseen: %v, %v", foreseen, err)
	}
}

func TestAReusedSeriesUIDMovesNobodyElse(t *testing.T) {
	t.Parallel()
	others := []map[string][]byte{seriesFiles("a/p_", sliceFile{"", "", "1.1", 0, 10}), seriesFiles("a/q_", sliceFile{"Q", "", "1.2", 0, 20})}
	byName := Grouping{Pattern: "UNIT_*"}
	for _, c := range []struct {
		more sliceFile
		g    Grouping
		want string
	}{
		{sliceFile{"", "", "1.3", 0, 30}, byName, "[[13] [23] [33]]"},
		{sliceFile{"", "", "1.1", 0, 30}, byName, "and of two units"}, // only the newcomer's file is read
		{sliceFile{"X", "", "1.2", 0, 30}, byName, "[[13] [23] [33]]"},
		{sliceFile{"X", "", "1.2", 0, 30}, Grouping{}, "two PatientIDs"},
	} {
		if got := depthsByUnit(c.g, openSeries(t, 1, append(others, seriesFiles("b/x_", c.more))...)); !strings.Contains(got, c.want) {
			t.Errorf("with %+v by %+v: %s", c.more, c.g, got)
		}
	}
}

func TestASeriesIsKnownByOtherSlices(t *testing.T) {
	key, files := []byte("key"), seriesFiles("a/", sliceFile{"", "", "1.1", 0, 10})
	charged, o := tagsOf(t, key, openSeries(t, 1, files))[0], openSeries(t, 2, files)
	if like, err := Likenesses(key, o); err != nil || !slices.Contains(like, charged) {
		t.Errorf("other slices pass for new images: %v", err)
	}
	if paths, err := o.PathsLike(key, func(tag [16]byte) bool { return tag == charged }); err != nil || !slices.Equal(paths, []string{"a/0.dcm"}) {
		t.Error(paths, err)
	}
}

func TestScoutsByTheirDescriptions(t *testing.T) {
	files := map[string][]byte{}
	for i, description := range []string{"T2 ax", "Skeletal Survey", "Bloc", "SURVEY", "WIP Survey", "WIP_SURVEY_MST", "WIP loc"} {
		files[fmt.Sprint("a/", i, ".dcm")] = sliceFile{patient: "p", series: fmt.Sprint(i)}.described(description)
	}
	o, err := Source{Kind: KindFolder, Folder: tree(t, files), Layout: layout.Layout{SkipDICOM: []string{"localizer"}}}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(o.Names), "[a/0.dcm a/1.dcm a/2.dcm]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
