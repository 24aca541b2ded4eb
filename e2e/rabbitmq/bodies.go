package main

import (
	"bytes"
	"fmt"
	"strconv"
	"sync/atomic"
)

const (
	bodySize = 1024
	// A numbered body starts with firstNumber plus its number, so that all numbers have the same length.
	firstNumber, numberLength = 1_000_000_000, 10
)

const alphabet = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

var plainText = bytes.Repeat([]byte("0123456789abcdef"), bodySize/16)

func plainBody(dst []byte) []byte { return append(dst, plainText...) }

func checkPlainBody(body []byte) error {
	if !bytes.Equal(body, plainText) {
		return fmt.Errorf("a body was not sent: %.100q", body)
	}
	return nil
}

// numberedBodies are bodies of one size. Each has its number, and then a text that differs from that of its neighbours.
type numberedBodies struct {
	size   int
	text   []byte
	issued atomic.Int64
}

func newNumberedBodies(size int) *numberedBodies {
	return &numberedBodies{size: size, text: bytes.Repeat([]byte(alphabet), size/len(alphabet)+2)}
}

func (b *numberedBodies) textOf(number int) []byte {
	return b.text[number%len(alphabet):][:b.size-numberLength]
}

func (b *numberedBodies) appendNext(dst []byte) []byte {
	number := b.issued.Add(1) - 1
	return append(strconv.AppendInt(dst, firstNumber+number, 10), b.textOf(int(number))...)
}

// checker returns the check for the consumers of one group, once all bodies are sent. It rejects a body that was not sent, a
// second delivery and, if one producer has used that many keys in turn, a message that overtakes another of its key.
func (b *numberedBodies) checker(keys int) checkBody {
	seen := make([]atomic.Bool, b.issued.Load())
	return func(body []byte) error {
		number, err := strconv.Atoi(string(body[:min(numberLength, len(body))]))
		switch number -= firstNumber; {
		case err != nil || number < 0 || number >= len(seen) || !bytes.Equal(body[numberLength:], b.textOf(number)):
			return fmt.Errorf("a body was not sent: %.100q", body)
		case seen[number].Swap(true):
			return fmt.Errorf("message %d was delivered twice", number)
		case number >= keys && !seen[number-keys].Load():
			return fmt.Errorf("message %d was delivered before message %d, which has the same key", number, number-keys)
		}
		return nil
	}
}
