// Copyright (c) 2026, The natsops.jetstream authors
// GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
// SPDX-License-Identifier: GPL-3.0-or-later

// Answers each line of JSON with a digit for each payload: 1 if Go's regexp finds the pattern in it. An invalid pattern
// gets an empty line. Without a pattern, it prints the other cases of all characters.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"unicode"
)

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var request struct {
			Pattern  *string
			Payloads [][]byte
		}
		if input.Decode(&request) != nil {
			return
		}
		if request.Pattern == nil {
			cases := map[rune][]rune{}
			for one := rune(0); one <= unicode.MaxRune; one++ {
				for other := unicode.SimpleFold(one); other != one; other = unicode.SimpleFold(other) {
					cases[one] = append(cases[one], other)
				}
			}
			json.NewEncoder(os.Stdout).Encode(cases)
			continue
		}
		digits := []byte{}
		if pattern, err := regexp.Compile(*request.Pattern); err == nil {
			for _, payload := range request.Payloads {
				digits = append(digits, map[bool]byte{false: '0', true: '1'}[pattern.Match(payload)])
			}
		}
		fmt.Println(string(digits))
	}
}
