using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>
/// The file and storage format of health checks. In a component file, the key that holds the check's target (such as 'http' or
/// 'tcp') also determines the kind of check.
/// </summary>
internal static class CheckCodecs
{
    private const int SecondMs = SpecLimits.SecondMs;

    private static readonly ValueSchema PortName = new StringSchema("the name of a port");

    /// <summary>Reads and writes a health check definition.</summary>
    public static readonly RecordCodec<CheckSpec> Check = AddTimingKeys(
            AddTargetKeys(
                new RecordCodec<CheckSpec>(
                    new CheckSpec("", CheckKind.Command, "", "", [], 2 * SecondMs, 2 * SecondMs, 3, 1, 30 * SecondMs)
                )
                {
                    OneOf = ["http", "https", "tcp", "grpc", "command"],
                },
                "/health",
                isHealthCheck: true
            ),
            "time after which a check fails",
            "consecutive failures that make the instance unhealthy",
            "consecutive successes that make the instance healthy again"
        )
        .Add(
            "startup",
            Codecs.Time,
            c => c.StartupMs,
            (c, ms) => c with { StartupMs = ms },
            "time after a start during which failures do not count",
            stored: "startup_ms",
            isAlwaysStored: true
        );

    /// <summary>
    /// The format of the check that verifies a new version. This check needs only one result, so its default timeout is longer
    /// than for a health check and a single failure is final.
    /// </summary>
    public static readonly RecordCodec<CheckSpec> Verify = AddTimingKeys(
            AddTargetKeys(
                new RecordCodec<CheckSpec>(new CheckSpec("", CheckKind.Command, "", "", [], 2 * SecondMs, 60 * SecondMs, 1, 1, 0))
                {
                    OneOf = ["http", "https", "command"],
                },
                "/version",
                isHealthCheck: false
            ),
            "time after which an attempt fails",
            "consecutive failed attempts after which verification fails",
            "consecutive attempts that must pass"
        )
        .AddStored("startup_ms", Codecs.Time, c => c.StartupMs, (c, ms) => c with { StartupMs = ms }, isAlwaysStored: true);

    /// <summary>The keys of a check that may replace those of an image's HEALTHCHECK.</summary>
    public static readonly ObjectSchema Timing = new([
        .. Check
            .Fields.Select(field => field.Key)
            .OfType<SchemaKey>()
            .Where(key => key.Name is "every" or "timeout" or "failures" or "startup"),
    ]);

    /// <summary>Fills in the port, so that a component with a single port need not name it in each check.</summary>
    public static CheckSpec WithPort(CheckSpec check, string port) =>
        UsesPortKey(check) && check.Port.Length == 0 ? check with { Port = port } : check;

    public static CheckSpec WithoutPort(CheckSpec check, string port) =>
        UsesPortKey(check) && check.Port == port ? check with { Port = "" } : check;

    private static CheckSpec WithKind(CheckKind kind, CheckSpec check) => check with { Kind = kind, Name = kind.Word() };

    private static bool UsesPortKey(CheckSpec check) => check.IsHttp || check.Kind == CheckKind.Grpc;

    private static RecordCodec<CheckSpec> AddTargetKeys(RecordCodec<CheckSpec> codec, string path, bool isHealthCheck)
    {
        codec.AddKey(
            "http",
            new StringSchema($"a path, such as {path}"),
            (check, file) =>
                file.Find("http") is YamlText text ? WithKind(CheckKind.Http, check) with { Path = text.Value } : check,
            (check, _) => check.Kind == CheckKind.Http ? YamlNodes.From(check.Path) : null,
            "path that must answer with a status from 200 to 399"
        );
        codec.AddKey(
            "https",
            new StringSchema($"a path, such as {path}"),
            (check, file) =>
                file.Find("https") is YamlText text ? WithKind(CheckKind.Https, check) with { Path = text.Value } : check,
            (check, _) => check.Kind == CheckKind.Https ? YamlNodes.From(check.Path) : null,
            "like `http`, but over HTTPS, with any certificate. Proxies then also use HTTPS for this port"
        );
        if (isHealthCheck)
        {
            codec.AddKey(
                "tcp",
                PortName,
                (check, file) =>
                    file.Find("tcp") is YamlText text ? WithKind(CheckKind.Tcp, check) with { Port = text.Value } : check,
                (check, _) => check.Kind == CheckKind.Tcp ? YamlNodes.From(check.Port) : null,
                "name of the port that must accept a connection"
            );
            codec.AddKey(
                "grpc",
                new StringSchema("the name of a service, or \"\" for the whole server"),
                (check, file) =>
                    file.Find("grpc") is YamlText text ? WithKind(CheckKind.Grpc, check) with { Path = text.Value } : check,
                (check, _) => check.Kind == CheckKind.Grpc ? YamlNodes.From(check.Path) : null,
                "service that must report as serving in the gRPC health protocol; \"\" for the whole server"
            );
        }

        codec.AddKey(
            "command",
            Codecs.Arguments.Schema,
            (check, file) =>
                file.Find("command") is { } command
                    ? WithKind(CheckKind.Command, check) with
                    {
                        Command = YamlNodes.Command(command),
                    }
                    : check,
            (check, _) => check.Kind == CheckKind.Command ? YamlNodes.From(check.Command) : null,
            "program and arguments; exit code 0 is healthy. It runs as the instance's user, with its environment"
        );
        codec.AddKey(
            "host",
            new HostSchema(),
            (check, file) => check.IsHttp ? check with { Command = YamlNodes.Strings(file.Find("host")) } : check,
            (check, _) => check.Host is { } host ? YamlNodes.From(host) : null,
            "Host header that `http` and `https` send",
            "the node's address and the port"
        );
        codec.AddKey(
            "port",
            PortName,
            (check, file) => UsesPortKey(check) ? check with { Port = file.Text("port") } : check,
            (check, _) => UsesPortKey(check) && check.Port.Length > 0 ? YamlNodes.From(check.Port) : null,
            $"name of the port for http{(isHealthCheck ? ", https and grpc" : " and https")}; not needed if there is only one port"
        );
        if (isHealthCheck)
        {
            codec.AddKey(
                "name",
                Codecs.Word.Schema,
                (check, file) => check with { Name = file.Text("name", check.Name) },
                (check, _) => check.Name == check.Kind.Word() ? null : YamlNodes.From(check.Name),
                "name of the check in messages",
                "its kind"
            );
        }

        return codec
            .AddStored("name", Codecs.Word, c => c.Name, (c, name) => c with { Name = name }, isAlwaysStored: true)
            .AddStored(
                "kind",
                Codecs.Choice<CheckKind>("process tcp http grpc command https"),
                c => c.Kind,
                (c, kind) => c with { Kind = kind },
                isAlwaysStored: true
            )
            .AddStored("port", Codecs.Word, c => c.Port, (c, port) => c with { Port = port }, isAlwaysStored: true)
            .AddStored("path", Codecs.Word, c => c.Path, (c, text) => c with { Path = text }, isAlwaysStored: true)
            .AddStored(
                "command",
                Codecs.Arguments,
                c => c.Command,
                (c, command) => c with { Command = command },
                isAlwaysStored: true
            );
    }

    private static RecordCodec<CheckSpec> AddTimingKeys(
        RecordCodec<CheckSpec> codec,
        string timeout,
        string failures,
        string successes
    ) =>
        codec
            .Add(
                "every",
                Codecs.Time,
                c => c.IntervalMs,
                (c, ms) => c with { IntervalMs = ms },
                "interval between checks",
                stored: "interval_ms",
                isAlwaysStored: true
            )
            .Add(
                "timeout",
                Codecs.Time,
                c => c.TimeoutMs,
                (c, ms) => c with { TimeoutMs = ms },
                timeout,
                stored: "timeout_ms",
                isAlwaysStored: true
            )
            .Add(
                "failures",
                Codecs.Number(1, SpecLimits.CheckFailures),
                c => c.Failures,
                (c, count) => c with { Failures = count },
                failures,
                isAlwaysStored: true
            )
            .Add(
                "successes",
                Codecs.Number(1, 100),
                c => c.Successes,
                (c, count) => c with { Successes = count },
                successes,
                isAlwaysStored: true
            );
}
