package web

import (
	"context"
	"errors"
	"mime"
	"net/http"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// page reads the data of a page. If a filter has a mistake, it returns a frame with the form, and a site.BadField.
type page func(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error)

// read returns a handler that serves a page.
func (s *Site) read(p page) http.HandlerFunc {
	return s.reading(func(w http.ResponseWriter, r *http.Request) {
		if to := site.KeepLabel(w, r); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		rd := s.env.ReaderOf(r)
		f, err := p(r.Context(), r, rd)
		wrong, isMistake := errors.AsType[*site.BadRequestError](err)
		if isMistake && wrong.Field != "" && f.Page != "" {
			f.Mistakes = map[string]string{wrong.Field: wrong.Error()}
			s.env.Show(w, r, rd, http.StatusBadRequest, f)
			return
		}
		if err != nil {
			s.env.Refuse(w, r, err)
			return
		}
		s.env.Show(w, r, rd, http.StatusOK, f)
	})
}

// byLabel lets a page read only the jobs with the label in its address.
func byLabel(p page) page {
	return func(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
		ctx, err := site.WithLabel(ctx, r.URL.Query())
		if err != nil {
			return site.Frame{}, err
		}
		return p(ctx, r, rd)
	}
}

// reading refuses requests of principals that are not even viewers. It waits until the history has
// this server's changes, and can check the principal's scope.
func (s *Site) reading(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := access.Of(r.Context()).May(access.Viewer)
		if err == nil && s.env.Ingester != nil {
			s.env.Ingester.AwaitOwnWrites(r.Context(), s.env.Client())
			err = s.env.Ingester.CatchUp(r.Context(), s.env.Client())
		}
		if err != nil {
			s.env.Refuse(w, r, err)
			return
		}
		h(w, r)
	}
}

// posting checks the role, and then reads the form into r.PostForm.
func (s *Site) posting(role access.Role, h http.HandlerFunc) http.HandlerFunc {
	return actingAs(role, func(w http.ResponseWriter, r *http.Request) {
		err := access.Of(r.Context()).May(role)
		if err == nil {
			err = readForm(w, r)
		}
		if err != nil {
			s.env.Refuse(w, r, err)
			return
		}
		s.reading(h)(w, r)
	})
}

// actingAs limits a principal with several grants to those that include a role.
func actingAs(role access.Role, h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who := access.Of(r.Context()).For(role)
		h(w, r.WithContext(access.With(r.Context(), who)))
	}
}

// administering is like posting, for changes that need an admin without a scope.
func (s *Site) administering(h http.HandlerFunc) http.HandlerFunc {
	return s.posting(access.Admin, func(w http.ResponseWriter, r *http.Request) {
		err := access.Of(r.Context()).MayAll(access.Admin)
		readOnly := s.env.Writer == nil || s.env.Direct == nil || s.env.Hosts == nil
		if err == nil && readOnly {
			err = site.NotFound("This server is read-only.")
		}
		if err != nil {
			s.env.Refuse(w, r, err)
			return
		}
		h(w, r)
	})
}

// maxForm is the size limit of a form in bytes. It leaves room for a job file, or the names of
// 5,000 dead letters.
const maxForm = 1 << 20

// readForm parses a form of at most maxForm bytes. Package url allows 10,000 fields.
func readForm(w http.ResponseWriter, r *http.Request) error {
	const encoding = "application/x-www-form-urlencoded"
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != encoding && r.ContentLength != 0 {
		return site.BadRequest("A form must be sent as " + encoding + ".") // ParseForm would return no fields
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	err := r.ParseForm()
	if errors.As(err, new(*http.MaxBytesError)) {
		return site.BadRequest("The form is longer than " + view.Size(maxForm) + ".")
	}
	if err != nil {
		return site.BadRequest("The form could not be read: " + err.Error())
	}
	return nil
}
