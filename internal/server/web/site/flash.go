package site

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"

	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Flash is the result of an action, shown on the next page.
type Flash struct {
	Tone view.Tone
	Text string
	// Details are further sentences, which the reader can open.
	Details []string
}

func (f *Flash) localize(c view.Clock) {
	f.Text = c.Localise(f.Text)
	for i := range f.Details {
		f.Details[i] = c.Localise(f.Details[i])
	}
}

// maxFlash is the size limit of the text in bytes; it travels in a cookie.
const maxFlash = 2600

// SetFlash stores a flash for the next page. The text is escaped when it is shown,
// so forging the cookie gains nothing.
func SetFlash(w http.ResponseWriter, f Flash) {
	text := f.Text
	if len(text) > maxFlash {
		text = strings.ToValidUTF8(text[:maxFlash], "") + "…"
	}
	text = strings.ReplaceAll(text, "\n", " ")
	for i, line := range f.Details {
		if len(text)+len(line) > maxFlash {
			text += fmt.Sprintf("\n%d more are not listed.", len(f.Details)-i)
			break
		}
		text += "\n" + strings.ReplaceAll(line, "\n", " ")
	}
	http.SetCookie(w, &http.Cookie{
		Name: FlashCookie, Value: base64.RawURLEncoding.EncodeToString([]byte(string(f.Tone) + " " + text)),
		Path: "/", MaxAge: 60, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
}

// takeFlash reads and removes the stored flash.
func takeFlash(w http.ResponseWriter, r *http.Request) *Flash {
	c, err := r.Cookie(FlashCookie)
	if err != nil {
		return nil
	}
	http.SetCookie(w, &http.Cookie{Name: FlashCookie, Path: "/", MaxAge: -1, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	text, err := base64.RawURLEncoding.DecodeString(c.Value)
	if err != nil {
		return nil
	}
	t, rest, _ := strings.Cut(string(text), " ")
	if view.Tone(t) != view.Good && view.Tone(t) != view.Neutral {
		t = string(view.Bad)
	}
	lines := strings.Split(rest, "\n")
	return &Flash{Tone: view.Tone(t), Text: lines[0], Details: lines[1:]}
}

// HtmxRequest is the header that htmx sends with its requests.
const HtmxRequest = "Hx-Request"

// GoTo redirects the browser. Htmx follows plain redirects in the background, so
// it gets a header of its own; otherwise the reader would never see the flash.
func GoTo(w http.ResponseWriter, r *http.Request, next string) {
	if next == "" {
		next = "/"
	}
	if r.Header.Get(HtmxRequest) != "" {
		w.Header().Set("Hx-Redirect", next)
		w.WriteHeader(http.StatusNoContent)
		return
	}
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// WithWarnings adds the first warning of a request to the text of a flash, and the others to its details.
func WithWarnings(f Flash, warnings []string) Flash {
	if len(warnings) == 0 {
		return f
	}
	f.Text += " Note that " + warnings[0] + "."
	for _, warning := range warnings[1:] {
		f.Details = append(f.Details, "Note that "+warning+".")
	}
	return f
}
