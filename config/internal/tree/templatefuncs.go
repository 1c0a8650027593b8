package tree

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp/syntax"
	"slices"
	"strings"
	"sync"
	"text/template"
	"unicode"

	"github.com/Masterminds/sprig/v3"
)

// templateFuncs returns the template functions without their limits: the built-in functions that create text, and
// sprig's functions with Traefik's changes and without DNS lookups.
var templateFuncs = sync.OnceValue(func() template.FuncMap {
	funcs := sprig.TxtFuncMap()
	funcs["split"] = strings.Split
	funcs["normalize"] = func(name string) string {
		return strings.Join(strings.FieldsFunc(name, func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsNumber(r)
		}), "-")
	}
	funcs["getHostByName"] = func(string) (string, error) {
		return "", errors.New("not supported in templates: write the host name, weir resolves it")
	}
	funcs["merge"] = mergeCopies(funcs["mustMerge"])
	funcs["mergeOverwrite"] = mergeCopies(funcs["mustMergeOverwrite"])
	funcs["mustMerge"], funcs["mustMergeOverwrite"] = funcs["merge"], funcs["mergeOverwrite"]
	funcs["print"], funcs["printf"], funcs["println"] = fmt.Sprint, fmt.Sprintf, fmt.Sprintln
	funcs["html"], funcs["js"], funcs["urlquery"] = template.HTMLEscaper, template.JSEscaper, template.URLQueryEscaper
	return funcs
})

type dict = map[string]any

// mergeCopies makes a merge function work on copies of its sources. A source that shares a dict with the destination,
// or with itself, could otherwise grow during the merge, which would then never end.
func mergeCopies(function any) func(dict, ...dict) (any, error) {
	merge := function.(func(dict, ...dict) (any, error))
	return func(dst dict, sources ...dict) (any, error) {
		copies := make([]dict, len(sources))
		for i, source := range sources {
			copies[i] = copyDicts(source)
		}
		return merge(dst, copies...)
	}
}

func copyDicts(d dict) dict {
	out := make(dict, len(d))
	for key, value := range d {
		if inner, ok := value.(dict); ok {
			value = copyDicts(inner)
		}
		out[key] = value
	}
	return out
}

// guard wraps a function so that its calls are charged to the budget. A call is refused before it runs if its result
// could be far above the limit, because running out of memory or stack ends the process.
func (b *budget) guard(name string, function any) any {
	f, reach := reflect.ValueOf(function), reachOf(name)
	call := f.Call
	if f.Type().IsVariadic() {
		call = f.CallSlice
	}
	return reflect.MakeFunc(f.Type(), func(in []reflect.Value) []reflect.Value {
		b.checkTime()
		args := in
		last := len(in) - 1
		if f.Type().IsVariadic() {
			args = slices.Clip(in[:last])
			for i := range in[last].Len() {
				args = append(args, in[last].Index(i))
			}
		}
		size := int64(0)
		for i, arg := range args {
			switch {
			case reach == readsAll, name == "dict" && i%2 == 0: // dict converts its keys to text
				size = addSize(size, arg, 0)
			case reach == readsTop:
				size = checkSize(size + shallowSize(arg))
			}
		}
		b.read(size + int64(len(args))*elementSize)
		b.predict(name, args, size)
		out := call(in)
		switch {
		case reach == readsAll:
			b.create(deepSize(out[0]))
		case reach == picks:
			b.create(entrySize)
		case reach == collects:
			b.create(shallowSize(out[0]) + size)
		default:
			b.create(shallowSize(out[0]))
		}
		return out
	}).Interface()
}

// reach is how much of its arguments a function reads. Functions that collect values in loops must not be charged for
// the whole collection in each iteration.
type reach int

const (
	readsAll reach = iota
	readsTop       // reads a list or dict, but not the values in it
	collects       // puts its arguments into a new list or dict
	picks          // reads or writes a single value
)

func reachOf(name string) reach {
	switch name {
	case "append", "mustAppend", "push", "mustPush", "prepend", "mustPrepend", "concat", "keys", "values", "omit",
		"rest", "mustRest", "initial", "mustInitial", "reverse", "mustReverse", "compact", "mustCompact":
		return readsTop
	case "list", "tuple", "dict", "pick", "pluck":
		return collects
	case "get", "set", "unset", "hasKey", "dig", "first", "mustFirst", "last", "mustLast", "default", "empty",
		"coalesce", "ternary", "all", "any", "kindOf", "kindIs", "typeOf", "typeIs", "typeIsLike":
		return picks
	}
	return readsAll
}

// predict checks the functions whose result or time can be more than a small multiple of size, the size of their
// arguments.
func (b *budget) predict(name string, args []reflect.Value, size int64) {
	text := func(i int) string { return args[i].String() }
	length := func(i int) int64 { return int64(args[i].Len()) }
	count := func(in, of string) int64 { return int64(strings.Count(in, of)) }
	switch name {
	case "until", "untilStep", "seq", "randAlphaNum", "randAlpha", "randAscii", "randNumeric", "randBytes":
		for _, arg := range args {
			smallNumber(arg)
		}
	case "repeat":
		checkSize(smallNumber(args[0]) * length(1))
	case "indent", "nindent":
		checkSize(size + smallNumber(args[0])*(count(text(1), "\n")+1))
	case "replace":
		checkSize(length(2) + count(text(2), text(0))*(length(1)-length(0)))
	case "join":
		checkSize(size + length(0)*shallowSize(args[1])/elementSize)
	case "wrapWith": // any two lines together are longer than the width
		checkSize(size + length(1)*(2*length(2)/max(args[0].Int(), 1)+1))
	case "split":
		checkSize(count(text(0), text(1)) * elementSize)
	case "splitList":
		checkSize(count(text(1), text(0)) * elementSize)
	case "splitn":
		checkSize(count(text(2), text(0)) * entrySize)
	case "fromJson", "mustFromJson":
		checkSize(int64(estimateValues(text(0))) * entrySize)
	case "expandenv":
		os.Expand(text(0), func(name string) string {
			size = checkSize(size + int64(len(os.Getenv(name))))
			return ""
		})
	case "printf":
		checkSize(printfSize(text(0), args[1:]))
	case "uniq", "mustUniq":
		b.read(size * shallowSize(args[0]) / elementSize / 2)
	case "without", "mustWithout":
		b.read(deepSize(args[0]) * int64(len(args)))
	case "trimAll", "trimall":
		b.read(length(0) * length(1))
	case "addf", "subf", "mulf", "divf": // each argument can add hundreds of digits
		b.read(int64(len(args)) * int64(len(args)) * 1024)
	case "semver", "semverCompare", "buildCustomCert", "genCAWithKey":
		checkShort(size)
	default:
		if (strings.HasPrefix(name, "regex") && name != "regexQuoteMeta") || strings.HasPrefix(name, "mustRegex") {
			b.predictRegexp(name, args)
		}
	}
}

// smallNumber returns a number that the size of a result grows with.
func smallNumber(v reflect.Value) int64 {
	if v.Int() > maxTemplateSteps || v.Int() < -maxTemplateSteps {
		panic(limitError("a number is above a million"))
	}
	return v.Int()
}

// checkShort checks the input of a function that needs much time or memory for each byte.
func checkShort(bytes int64) {
	if bytes > 64<<10 {
		panic(limitError("the input of a regular expression, a version or a key is longer than 64 KiB"))
	}
}

// predictRegexp checks a call whose arguments are an expression, a text, and possibly a replacement.
func (b *budget) predictRegexp(name string, args []reflect.Value) {
	pattern, text := args[0].String(), int64(args[1].Len())
	checkShort(int64(len(pattern)) + text)
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return // the function reports it
	}
	const stepCost = 16 // a step of the matcher takes as long as reading this many bytes
	instructions := regexpSize(parsed)
	checkSize(instructions * entrySize)
	b.read(instructions * (text + entrySize) * stepCost)
	if strings.Contains(name, "Replace") {
		replacement := args[2].String()
		checkSize((text+1)*int64(len(replacement)) + text*int64(strings.Count(replacement, "$")))
	}
}

// regexpSize returns about how many instructions an expression compiles to.
func regexpSize(re *syntax.Regexp) int64 {
	size := int64(1)
	if re.Op == syntax.OpLiteral {
		size += int64(len(re.Rune))
	}
	for _, sub := range re.Sub {
		size += regexpSize(sub)
	}
	return size * int64(max(1, re.Min, re.Max))
}

// printfSize estimates the result of printf. A width applies to each element of a list, and with an index such as
// %[1]s an argument can be printed many times.
func printfSize(format string, args []reflect.Value) int64 {
	var largest, elements, star int64 = 0, 1, 0
	for _, arg := range args {
		size := deepSize(arg)
		largest = max(largest, size)
		arg = reflect.ValueOf(arg.Interface())
		switch {
		case arg.CanInt():
			star = max(star, arg.Int(), -arg.Int())
		case arg.CanUint():
			star = max(star, int64(arg.Uint()))
		case arg.Kind() != reflect.String:
			elements = max(elements, size/4)
		}
	}
	const maxWidth = 10_000_000 // fmt ignores larger numbers
	total := int64(len(format))
	for _, rest, found := strings.Cut(format, "%"); found; _, rest, found = strings.Cut(rest, "%") {
		var width, number int64
		end := 0
		for ; end < len(rest) && strings.IndexByte("+-# .*[]0123456789", rest[end]) >= 0; end++ {
			switch c := rest[end]; {
			case c >= '0' && c <= '9':
				number = min(number*10+int64(c-'0'), maxWidth)
				continue
			case c == '*':
				width += min(star, maxWidth)
			case c == '[':
				total += largest
			}
			width, number = checkSize(width+number), 0
		}
		total = checkSize(total + (width+number)*elements)
		rest = rest[min(end+1, len(rest)):] // the verb may be a percent sign
	}
	return total
}
