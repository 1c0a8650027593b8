package tree

import (
	"fmt"
	"reflect"
	"time"
)

// Limits of a template. Sizes are estimates of the memory that values occupy.
const (
	maxTemplateSteps = 1_000_000        // executed actions and blocks
	maxTemplateTime  = 30 * time.Second // some functions create keys and hashes, which takes time
	maxTemplateCode  = 1_500_000        // tokens; see scanActions
	maxTemplateDepth = 1000             // nested blocks and calls of templates; unwinding nested loops takes quadratic time

	maxValueSize  = MaxSize   // of one value, and of the arguments of one call
	maxValueDepth = 100       // nested lists and dicts
	maxCreated    = 256 << 20 // the results of all calls, any of which the template may keep
	maxWork       = 2 << 30   // bytes that all calls read

	elementSize = 16 // of an element of a list
	entrySize   = 64 // of an entry of a dict
)

// limitError is the reason why a template was stopped. Functions panic with it, and the template returns it.
type limitError string

func (s limitError) Error() string { return string(s) }

const (
	errValueSize  limitError = "a value is larger than 16 MiB"
	errValueDepth limitError = "a value is nested more than 100 levels deep, or contains itself"
	errCode       limitError = "the actions have more than 1.5 million words and symbols"
	errCreated    limitError = "functions create more than 256 MiB of values"
	errWork       limitError = "functions read more than 2 GiB of values"
	errDepth      limitError = "blocks and templates are nested more than 1,000 levels deep: check for endless " +
		"recursion"
)

// budget tracks what one execution of a template has spent. Its methods panic with a limitError.
type budget struct {
	end           time.Time
	created, work int64
}

func (b *budget) checkTime() {
	if time.Now().After(b.end) {
		panic(limitError(fmt.Sprintf("longer than %s", maxTemplateTime)))
	}
}

func (b *budget) read(bytes int64) {
	if b.work += bytes; b.work > maxWork {
		panic(errWork)
	}
}

func (b *budget) create(bytes int64) {
	if b.created += checkSize(bytes); b.created > maxCreated {
		panic(errCreated)
	}
}

// checkSize returns the size of a value unless it is too large.
func checkSize(bytes int64) int64 {
	if bytes > maxValueSize {
		panic(errValueSize)
	}
	return bytes
}

// shallowSize returns the size of a list or dict without the values that it refers to, or zero for other values.
func shallowSize(v reflect.Value) int64 {
	switch v.Kind() {
	case reflect.Interface:
		return shallowSize(v.Elem())
	case reflect.Slice:
		return int64(v.Len()) * elementSize
	case reflect.Map:
		return int64(v.Len()) * entrySize
	}
	return 0
}

// deepSize returns the size of a value as it would be printed, so a part that is referred to twice counts twice. It
// stops at the limits. Because set and merge modify dicts, a value must be measured each time it is used.
func deepSize(v reflect.Value) int64 { return addSize(0, v, 0) }

func addSize(size int64, v reflect.Value, depth int) int64 {
	if depth > maxValueDepth {
		panic(errValueDepth)
	}
	indent := int64(2 * depth) // as in toPrettyJson
	switch v.Kind() {
	case reflect.String:
		size += int64(v.Len())
	case reflect.Interface, reflect.Pointer:
		size = addSize(size, v.Elem(), depth)
	case reflect.Slice:
		size = checkSize(size + int64(v.Len())*max(elementSize, indent))
		for i := range v.Len() {
			size = addSize(size, v.Index(i), depth+1)
		}
	case reflect.Map:
		size = checkSize(size + int64(v.Len())*max(entrySize, indent))
		for entries := v.MapRange(); entries.Next(); {
			size = addSize(addSize(size, entries.Key(), depth+1), entries.Value(), depth+1)
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() { // its zone is shared
			return checkSize(size + entrySize)
		}
		for i := range v.NumField() {
			size = addSize(size, v.Field(i), depth+1)
		}
	}
	return checkSize(size)
}
