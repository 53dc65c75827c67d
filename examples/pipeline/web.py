"""A page with the sales of the last two days as a chart: waitress-serve --port 5000 web:app"""

from flask import Flask, render_template_string

import psycopg

from settings import DATABASE

app = Flask(__name__)

QUERY = """
SELECT hour, sum(cents) / 100.0 AS total, sum(orders) AS orders
FROM sales WHERE hour > (SELECT max(hour) FROM sales) - interval '48 hours'
GROUP BY hour ORDER BY hour
"""

PAGE = """<!doctype html>
<html lang="en"><meta charset="utf-8"><title>Sales</title>
<style>
  body { font: 16px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 60rem; padding: 0 1rem; color: #1f2933 }
  rect { fill: #3b7dd8 } text { font-size: 11px; fill: #52606d } svg { width: 100% }
</style>
<h1>Sales by hour</h1>
{% if hours %}
<svg viewBox="0 0 960 300" role="img" aria-label="Sales of each hour, at most {{ '%.2f' % top }}">
  {% for hour, total, orders in hours %}
  <rect x="{{ loop.index0 * 960 / hours|length }}" y="{{ 260 - 240 * total / top }}"
        width="{{ 900 / hours|length }}" height="{{ 240 * total / top }}">
    <title>{{ hour.strftime('%d %b %H:%M') }}: {{ '%.2f' % total }} in {{ orders }} orders</title>
  </rect>
  {% if loop.index0 % 6 == 0 %}<text x="{{ loop.index0 * 960 / hours|length }}" y="280">{{ hour.strftime('%d %b %H:%M') }}</text>{% endif %}
  {% endfor %}
</svg>
<p>The highest bar is {{ '%.2f' % top }}.</p>
{% else %}
<p>No hour has been loaded yet. <code>belfry run pipeline/orders --downstream</code> loads the last one.</p>
{% endif %}
</html>"""


@app.get("/")
def sales():
    with psycopg.connect(DATABASE) as db:
        hours = [(hour, float(total), orders) for hour, total, orders in db.execute(QUERY)]
    return render_template_string(PAGE, hours=hours, top=max((total for _, total, _ in hours), default=0) or 1)
