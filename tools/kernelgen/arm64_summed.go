package main

import "fmt"

// summed writes the kernels of kernel.SummedGradient.
func (t *arm64) summed() {
	for rows := 1; rows <= 5; rows++ {
		t.summedProduct(rows)
	}
	t.transpose()
}

// summedProduct writes tiles of rows by one group of 16 output channels. A register holds
// four lanes of a row's inputs, each of which multiplies the four registers of a gradient.
func (t *arm64) summedProduct(rows int) {
	const x, dst, dy, xRow, xRun, dyLane, dstRow, tiles, runs, accumulate = "R1", "R2", "R3", "R4", "R5", "R6", "R7", "R8", "R9", "R10"
	args := func(field, register string) { t.field("summedArgs", field, register) }
	t.open("summed", fmt.Sprintf("summed%dx1", rows), key{rows: rows, cols: 1})
	g := &group{arm64: t, size: 4}
	var sums []vec
	for range rows {
		sums = append(sums, g.wide())
	}
	gradient, inputs, pointers := g.wide(), g.take(rows), registers(11, rows)
	for _, f := range [][2]string{{"x", x}, {"dst", dst}, {"xRow", xRow}, {"xRun", xRun}, {"dyLane", dyLane}, {"dstRow", dstRow}, {"tiles", tiles}} {
		args(f[0], f[1])
	}
	t.p("MOVBU summedArgs_accumulate(R0), %s", accumulate)

	t.label("tile")
	for i, r := range pointers {
		g.clear(sums[i])
		t.p("MOVD %s, %s", x, r)
		t.p("ADD %s, %s", xRow, x)
	}
	args("dy", dy)
	args("runs", runs)
	product := func(lane int) {
		g.get(dy, 0, gradient)
		t.p("ADD %s, %s", dyLane, dy)
		for i := range rows {
			for q := range 4 {
				t.fmlaElement(sums[i].first+q, gradient.first+q, inputs+i, lane%4)
			}
		}
	}
	t.p("CBZ %s, tail", runs)
	t.label("run")
	for lane := range 16 {
		if lane%4 == 0 {
			for i, r := range pointers {
				t.load(r, 4*lane, inputs+i)
			}
		}
		product(lane)
	}
	for _, r := range pointers {
		t.p("ADD %s, %s", xRun, r)
	}
	t.next(runs, "run")
	t.label("tail")
	args("tail", runs)
	t.p("CBZ %s, summed", runs)
	t.label("lane")
	for i, r := range pointers {
		t.loadFew(r, 1, inputs+i)
		t.p("ADD $4, %s", r)
	}
	product(0)
	t.next(runs, "lane")
	t.label("summed")
	for i, sum := range sums {
		t.p("CBZ %s, store%d", accumulate, i)
		g.get(dst, 0, gradient)
		g.do("fadd", sum, sum, gradient)
		t.label(fmt.Sprintf("store%d", i))
		g.put(sum, dst, 0)
		t.p("ADD %s, %s", dstRow, dst)
	}
	t.next(tiles, "tile")
	t.end()
}

// transpose takes 4 rows at a time, in blocks of 4 columns.
func (t *arm64) transpose() {
	const src, dst, srcRow, dstRow, srcStep, dstStep, n, from, to = "R1", "R2", "R3", "R4", "R5", "R6", "R7", "R8", "R9"
	t.open("transpose", "transpose", key{})
	for _, f := range [][2]string{{"src", src}, {"dst", dst}, {"srcRow", srcRow}, {"dstRow", dstRow}, {"srcStep", srcStep}, {"dstStep", dstStep}, {"n", n}} {
		t.field("transposeArgs", f[0], f[1])
	}
	g := &group{arm64: t, size: 4}
	rows := []vec{g.wide(), g.wide(), g.wide(), g.wide()}
	pairs, column := g.take(4), g.take(1)
	t.label("square")
	t.p("MOVD %s, %s", src, from)
	for quarter := range 4 {
		for _, row := range rows {
			g.get(from, 0, row)
			t.p("ADD %s, %s", srcRow, from)
		}
		t.p("MOVD %s, %s", dst, to)
		for q := range 4 {
			for i := range 4 {
				t.p("VZIP%d V%d.S4, V%d.S4, V%d.S4", 1+i/2, rows[2*(i%2)+1].first+q, rows[2*(i%2)].first+q, pairs+i)
			}
			for j := range 4 {
				t.p("VZIP%d V%d.D2, V%d.D2, V%d.D2", 1+j%2, pairs+j/2*2+1, pairs+j/2*2, column)
				t.store(column, to, 16*quarter)
				t.p("ADD %s, %s", dstRow, to)
			}
		}
	}
	t.p("ADD %s, %s", srcStep, src)
	t.p("ADD %s, %s", dstStep, dst)
	t.next(n, "square")
	t.end()
}
