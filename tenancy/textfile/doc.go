// Package textfile reads secret, token and key files as editors, shells and templates leave them. Callers open the files, because
// their rules for file modes and pipes differ. No error quotes a file's content.
package textfile
