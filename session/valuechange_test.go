package session

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
)

// valueOf returns a value with the given content: a string, the fields of a hash, or nil.
func valueOf(content any, expires Time) Value {
	v := Value{ExpiresAt: expires}
	switch c := content.(type) {
	case string:
		v.Kind, v.Data = StringValue, []byte(c)
	case []ValueField:
		v.Kind, v.Fields = HashValue, c
	}
	return v
}

// fieldsOf returns fields from alternating names and data.
func fieldsOf(texts ...string) (fields []ValueField) {
	for i := 0; i < len(texts); i += 2 {
		fields = append(fields, ValueField{Name: texts[i], Data: []byte(texts[i+1])})
	}
	return fields
}

func TestValue_ChangeAppliesEachOperation(t *testing.T) {
	const now, later, never = Time(10_000), Time(20_000), Time(0)
	after := func(d time.Duration) ValueExpiry { return ValueExpiry{Mode: ExpiresAfter, TTL: d} }
	at := func(t Time) ValueExpiry { return ValueExpiry{Mode: ExpiresAt, At: t} }
	forever := ValueExpiry{Mode: NeverExpires}
	big := strings.Repeat("x", MaxValueBytes)
	many := make([]ValueField, MaxValueFields)
	for i := range many {
		many[i].Name = fmt.Sprintf("%04d", i)
	}
	for name, c := range map[string]struct {
		before Value
		op     ValueOp
		after  Value
		want   ValueResult
		same   bool // nothing changes, and "after" is not needed
	}{
		"set":                         {valueOf(nil, 0), ValueOp{Kind: SetValue, Data: []byte("a")}, valueOf("a", never), ValueResult{Number: 1}, false},
		"set keeps the expiry":        {valueOf("b", later), ValueOp{Kind: SetValue, Data: []byte("a")}, valueOf("a", later), ValueResult{Number: 1}, false},
		"set drops the expiry":        {valueOf("b", later), ValueOp{Kind: SetValue, Data: []byte("a"), Expiry: forever}, valueOf("a", never), ValueResult{Number: 1}, false},
		"set replaces a hash":         {valueOf(fieldsOf("f", "1"), never), ValueOp{Kind: SetValue, Data: []byte("a"), Expiry: after(time.Second)}, valueOf("a", 11_000), ValueResult{Number: 1}, false},
		"set after the expiry":        {valueOf("b", now), ValueOp{Kind: SetValue, Data: []byte("a"), If: IfNoValue}, valueOf("a", never), ValueResult{Number: 1}, false},
		"set that is expired":         {valueOf("b", later), ValueOp{Kind: SetValue, Data: []byte("a"), Expiry: at(now)}, Value{}, ValueResult{Number: 1}, false},
		"set if there is none":        {valueOf("b", later), ValueOp{Kind: SetValue, Data: []byte("a"), If: IfNoValue}, Value{}, ValueResult{}, true},
		"set if there is one":         {Value{}, ValueOp{Kind: SetValue, Data: []byte("a"), If: IfValue}, Value{}, ValueResult{}, true},
		"set if it never expires":     {Value{}, ValueOp{Kind: SetValue, Data: []byte("a"), If: IfNeverExpire}, Value{}, ValueResult{}, true},
		"set too much":                {Value{}, ValueOp{Kind: SetValue, Data: []byte(big + "x")}, Value{}, ValueResult{Fault: ValueTooLarge}, true},
		"new hash":                    {Value{}, ValueOp{Kind: SetFields, Fields: fieldsOf("a", "1", "b", "2")}, valueOf(fieldsOf("a", "1", "b", "2"), never), ValueResult{Number: 2}, false},
		"set fields":                  {valueOf(fieldsOf("b", "1", "d", "2"), later), ValueOp{Kind: SetFields, Fields: fieldsOf("e", "6", "a", "0", "a", "3", "b", "4", "c", "5")}, valueOf(fieldsOf("a", "3", "b", "4", "c", "5", "d", "2", "e", "6"), later), ValueResult{Number: 3}, false},
		"set a field if there's none": {valueOf(fieldsOf("b", "1"), later), ValueOp{Kind: SetFields, Fields: fieldsOf("b", "3"), If: IfNoValue}, Value{}, ValueResult{}, true},
		"set a field of a string":     {valueOf("b", later), ValueOp{Kind: SetFields, Fields: fieldsOf("b", "3")}, Value{}, ValueResult{Fault: WrongKind}, true},
		"set too many fields":         {valueOf(many, 0), ValueOp{Kind: SetFields, Fields: fieldsOf("b", "3")}, Value{}, ValueResult{Fault: ValueTooLarge}, true},
		"set too large a field":       {valueOf(fieldsOf("a", big[1:]), 0), ValueOp{Kind: SetFields, Fields: fieldsOf("b", "")}, Value{}, ValueResult{Fault: ValueTooLarge}, true},
		"replace the largest field":   {valueOf(fieldsOf("a", big[1:]), 0), ValueOp{Kind: SetFields, Fields: fieldsOf("a", "1", "b", "2")}, valueOf(fieldsOf("a", "1", "b", "2"), never), ValueResult{Number: 1}, false},
		"count":                       {Value{}, ValueOp{Kind: AddToValue, By: -2, Expiry: after(time.Second)}, valueOf("-2", 11_000), ValueResult{Number: -2}, false},
		"count on":                    {valueOf("7", later), ValueOp{Kind: AddToValue, By: 1, Expiry: after(time.Second)}, valueOf("8", later), ValueResult{Number: 8}, false},
		"count by nothing":            {valueOf("7", later), ValueOp{Kind: AddToValue}, valueOf("7", later), ValueResult{Number: 7}, false},
		"count a text":                {valueOf("07", later), ValueOp{Kind: AddToValue, By: 1}, Value{}, ValueResult{Fault: NotInteger}, true},
		"count too far":               {valueOf(fmt.Sprint(math.MaxInt64), later), ValueOp{Kind: AddToValue, By: 1}, Value{}, ValueResult{Fault: NumberOverflow}, true},
		"count back too far":          {valueOf(fmt.Sprint(math.MinInt64), later), ValueOp{Kind: AddToValue, By: -1}, Value{}, ValueResult{Fault: NumberOverflow}, true},
		"count a hash":                {valueOf(fieldsOf("a", "1"), later), ValueOp{Kind: AddToValue, By: 1}, Value{}, ValueResult{Fault: WrongKind}, true},
		"count a field":               {valueOf(fieldsOf("a", "1"), later), ValueOp{Kind: AddToValue, Fields: fieldsOf("a", ""), By: 4}, valueOf(fieldsOf("a", "5"), later), ValueResult{Number: 5}, false},
		"count a new field":           {valueOf(fieldsOf("a", "1"), later), ValueOp{Kind: AddToValue, Fields: fieldsOf("b", ""), By: 4}, valueOf(fieldsOf("a", "1", "b", "4"), later), ValueResult{Number: 4}, false},
		"count a field of a string":   {valueOf("1", later), ValueOp{Kind: AddToValue, Fields: fieldsOf("b", ""), By: 4}, Value{}, ValueResult{Fault: WrongKind}, true},
		"expire":                      {valueOf("a", never), ValueOp{Kind: ExpireValue, Expiry: at(later)}, valueOf("a", later), ValueResult{Number: 1}, false},
		"expire nothing":              {Value{}, ValueOp{Kind: ExpireValue, Expiry: at(later)}, Value{}, ValueResult{}, true},
		"expire at once":              {valueOf("a", never), ValueOp{Kind: ExpireValue, Expiry: at(-5)}, Value{}, ValueResult{Number: 1}, false},
		"persist":                     {valueOf("a", later), ValueOp{Kind: ExpireValue, Expiry: forever, If: IfExpires}, valueOf("a", never), ValueResult{Number: 1}, false},
		"persist again":               {valueOf("a", never), ValueOp{Kind: ExpireValue, Expiry: forever, If: IfExpires}, Value{}, ValueResult{}, true},
		"expire if it never does":     {valueOf("a", later), ValueOp{Kind: ExpireValue, Expiry: at(later + 1), If: IfNeverExpire}, Value{}, ValueResult{}, true},
		"expire later":                {valueOf("a", later), ValueOp{Kind: ExpireValue, Expiry: at(later + 1), If: IfLater}, valueOf("a", later+1), ValueResult{Number: 1}, false},
		"expire not later":            {valueOf("a", later), ValueOp{Kind: ExpireValue, Expiry: at(later), If: IfLater}, Value{}, ValueResult{}, true},
		"expire later than never":     {valueOf("a", never), ValueOp{Kind: ExpireValue, Expiry: at(later), If: IfLater}, Value{}, ValueResult{}, true},
		"expire earlier":              {valueOf("a", later), ValueOp{Kind: ExpireValue, Expiry: at(later - 1), If: IfEarlier}, valueOf("a", later-1), ValueResult{Number: 1}, false},
		"expire earlier than never":   {valueOf("a", never), ValueOp{Kind: ExpireValue, Expiry: at(later), If: IfEarlier}, valueOf("a", later), ValueResult{Number: 1}, false},
		"expire not earlier":          {valueOf("a", later), ValueOp{Kind: ExpireValue, Expiry: at(later), If: IfEarlier}, Value{}, ValueResult{}, true},
		"delete":                      {valueOf("a", later), ValueOp{Kind: DeleteValue}, Value{}, ValueResult{Number: 1}, false},
		"delete nothing":              {Value{}, ValueOp{Kind: DeleteValue, Final: true}, Value{}, ValueResult{}, true},
		"delete fields":               {valueOf(fieldsOf("a", "1", "b", "2", "c", "3", "d", "4", "e", "5"), later), ValueOp{Kind: DeleteFields, Fields: fieldsOf("e", "", "", "", "b", "", "d", "", "e", "")}, valueOf(fieldsOf("a", "1", "c", "3"), later), ValueResult{Number: 3}, false},
		"delete the last field":       {valueOf(fieldsOf("a", "1"), later), ValueOp{Kind: DeleteFields, Fields: fieldsOf("a", "")}, Value{}, ValueResult{Number: 1}, false},
		"delete other fields":         {valueOf(fieldsOf("a", "1"), later), ValueOp{Kind: DeleteFields, Fields: fieldsOf("b", "")}, Value{}, ValueResult{}, true},
		"delete fields of a string":   {valueOf("a", later), ValueOp{Kind: DeleteFields, Fields: fieldsOf("b", "")}, Value{}, ValueResult{Fault: WrongKind}, true},
		"put a hash":                  {valueOf("a", later), ValueOp{Kind: PutValue, Fields: fieldsOf("a", "1")}, valueOf(fieldsOf("a", "1"), later), ValueResult{Number: 1}, false},
		"put a string":                {valueOf(fieldsOf("a", "1"), later), ValueOp{Kind: PutValue, Data: []byte("a"), Expiry: forever}, valueOf("a", never), ValueResult{Number: 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if c.same {
				c.after = c.before
			}
			got, changed := c.before.Change(&c.op, now)
			if got != c.want || changed == c.same {
				t.Errorf("result %+v, changed: %v", got, changed)
			}
			if !reflect.DeepEqual(c.before, c.after) {
				t.Errorf("the value is %+v, want %+v", c.before, c.after)
			}
		})
	}
}

func TestValue_FinalDeleteBlocksLateSaves(t *testing.T) {
	const now = Time(1_000_000_000)
	for name, c := range map[string]struct{ expires, until Time }{
		"of a value that expires soon":   {now + 1, now.Add(FinalDeleteKept)},
		"of a value that expires late":   {now.Add(24 * time.Hour), now.Add(24 * time.Hour)},
		"of a value that never expires":  {0, now.Add(MaxTTL)},
		"of a value that lives too long": {now.Add(2 * MaxTTL), now.Add(MaxTTL)},
	} {
		t.Run(name, func(t *testing.T) {
			v := valueOf("a", c.expires)
			if r, _ := v.Change(&ValueOp{Kind: DeleteValue, Final: true}, now); r.Number != 1 {
				t.Fatalf("deleted: %+v", r)
			}
			deleted := Value{Kind: FinallyDeleted, ExpiresAt: c.until}
			for _, late := range []struct {
				op   ValueOp
				want int64
			}{
				{ValueOp{Kind: SetValue, Data: []byte("a")}, 1},
				{ValueOp{Kind: SetValue, Data: []byte("a"), If: IfValue}, 0},
				{ValueOp{Kind: SetFields, Fields: fieldsOf("a", "1", "b", "2")}, 2},
				{ValueOp{Kind: AddToValue, By: 7}, 7},
				{ValueOp{Kind: ExpireValue, Expiry: ValueExpiry{Mode: NeverExpires}}, 0},
				{ValueOp{Kind: DeleteValue}, 0},
			} {
				r, changed := v.Change(&late.op, c.until-1)
				if r != (ValueResult{Number: late.want}) || changed || !reflect.DeepEqual(v, deleted) {
					t.Errorf("%+v has the result %+v and leaves %+v", late.op, r, v)
				}
			}
			renamed := v
			if _, changed := renamed.Change(&ValueOp{Kind: PutValue, Data: []byte("a")}, now); !changed || renamed.Kind != StringValue {
				t.Errorf("a renamed value is stopped: %+v", renamed)
			}
			if _, changed := v.Change(&ValueOp{Kind: SetValue, Data: []byte("a")}, c.until); !changed || v.Kind != StringValue {
				t.Errorf("the deletion lasts too long: %+v", v)
			}
		})
	}
}

func TestOrderedFields_SortsAndKeepsLastDuplicate(t *testing.T) {
	got := OrderedFields(fieldsOf("b", "1", "a", "2", "b", "3", "a", "4", "c", "5"))
	if want := fieldsOf("a", "4", "b", "3", "c", "5"); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
}
