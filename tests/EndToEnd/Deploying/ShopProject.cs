using EndToEnd.Faults.Lab;

namespace EndToEnd.Deploying;

/// <summary>The working copy of an ordinary compose project. Its code is lab/shop.py.</summary>
internal sealed class ShopProject
{
    private const string Compose = """
        name: shop
        x-pryvd:
          routes: { shop.example: web }
          @STANDBY
        services:
          web:
            build: ./app
            ports: ["8000:8000"]
            environment: &env
              DATABASE_URL: postgres://shop:${DB_PASSWORD}@db:5432/postgres
              REDIS_URL: redis://redis:6379/0
            depends_on: &needs
              migrate: { condition: service_completed_successfully }
              redis: { condition: service_started }
            healthcheck:
              test: [CMD, wget, -qO-, "http://127.0.0.1:8000/healthz"]
              interval: 3s
            restart: unless-stopped
            deploy: { update_config: { order: start-first } }
            @NODES
          worker:
            build: ./app
            command: python3 shop.py worker
            environment: *env
            depends_on: *needs
            restart: unless-stopped
          migrate:
            build: ./app
            command: python3 shop.py migrate
            environment: *env
            depends_on:
              db: { condition: service_healthy }
          db:
            image: localhost/postgres:1
            environment:
              POSTGRES_USER: shop
              POSTGRES_PASSWORD: ${DB_PASSWORD}
            volumes: ["pgdata:/var/lib/postgresql/data"]
            healthcheck:
              test: [CMD-SHELL, pg_isready -h 127.0.0.1 -U shop -d postgres]
              interval: 3s
              retries: 20
            stop_signal: SIGINT
            restart: unless-stopped
          redis:
            image: localhost/redis:1
            volumes: ["redisdata:/data"]
            restart: unless-stopped
        volumes:
          pgdata:
          redisdata:
        """;

    private const string Dockerfile = """
        FROM localhost/python:1
        WORKDIR /app
        COPY . .
        CMD ["python3", "shop.py", "web"]
        """;

    private readonly string _app;

    public ShopProject(string folder)
    {
        (_app, ComposeFile) = ($"{folder}/app", $"{folder}/compose.yaml");
        Directory.CreateDirectory($"{_app}/migrations");
        File.WriteAllText($"{_app}/Dockerfile", Dockerfile);
        WriteMigration(1, "create table orders(id serial primary key, item text, done bool default false)");
        WriteCode("v1");
        WriteCompose(isGrown: false);
    }

    public string ComposeFile { get; }

    /// <param name="standby">The line of a project that is not grown. Without one, a cluster gives it the default standby.</param>
    public void WriteCompose(bool isGrown, string standby = "") =>
        File.WriteAllText(
            ComposeFile,
            Compose
                .Replace("@STANDBY", isGrown ? "standby: 1m" : standby, StringComparison.Ordinal)
                .Replace("@NODES", isGrown ? "x-pryvd: { nodes: 3 }" : "", StringComparison.Ordinal)
        );

    /// <param name="isBroken">Whether the web server exits at its start.</param>
    public void WriteCode(string version, bool isBroken = false) =>
        File.WriteAllText(
            $"{_app}/shop.py",
            File.ReadAllText(Shell.Script("shop.py"))
                .Replace("VERSION = \"v1\"", $"VERSION = \"{version}\"", StringComparison.Ordinal)
                .Replace("IS_BROKEN = False", $"IS_BROKEN = {isBroken}", StringComparison.Ordinal)
        );

    public void WriteMigration(int number, string statement) => File.WriteAllText($"{_app}/migrations/{number}.sql", statement);

    public void DeleteMigration(int number) => File.Delete($"{_app}/migrations/{number}.sql");
}
