FROM python:3.11-alpine
RUN pip install --no-cache-dir psycopg2-binary redis
WORKDIR /app
ENV PYTHONUNBUFFERED=1
COPY . .
EXPOSE 8000
CMD ["python", "web.py"]
