using Pryvd.Model.Components;

namespace Pryvd.Model.Fields;

/// <summary>The file and storage format of checks. In a file, the key that names the target also determines the kind.</summary>
internal static class Checks
{
    private const int SecondMs = SpecLimits.SecondMs;
    private const int FormerTimeoutMs = 10 * 60 * SecondMs;
    private const int FormerFailures = 100;

    private static readonly Shape PortName = new TextShape("the name of a port");

    /// <summary>The format of a health check.</summary>
    public static readonly RecordForm<CheckSpec> Check = Timed(
        Asking(new RecordForm<CheckSpec>(new CheckSpec("", CheckKind.Command, "", "", [], 2 * SecondMs, 2 * SecondMs, 3, 1, 30 * SecondMs)) { OneOf = ["http", "https", "tcp", "grpc", "command"] }, "/health", isWhole: true),
        "a check that takes longer fails",
        "consecutive failures that make the instance unhealthy",
        "consecutive successes that make the instance healthy again")
        .Add("startup", Forms.Time.UpTo(SpecLimits.HourMs), c => c.StartupMs, (c, ms) => c with { StartupMs = ms }, "time after a start during which failures do not count", stored: "startup_ms", always: 1);

    /// <summary>
    /// The format of the check that verifies a new version. It needs only one result, so its default timeout is longer and one
    /// failure is enough.
    /// </summary>
    public static readonly RecordForm<CheckSpec> Verify = Timed(
        Asking(new RecordForm<CheckSpec>(new CheckSpec("", CheckKind.Command, "", "", [], 2 * SecondMs, 60 * SecondMs, 1, 1, 0)) { OneOf = ["http", "https", "command"] }, "/version", isWhole: false),
        "an attempt that takes longer fails",
        "consecutive attempts that must fail",
        "consecutive attempts that must pass")
        .AddStored("startup_ms", Forms.Time, c => c.StartupMs, (c, ms) => c with { StartupMs = ms }, always: 1);

    /// <summary>Fills in the port, so that a component with a single port need not name it in each check.</summary>
    public static CheckSpec WithPort(CheckSpec check, string port) => IsOfPort(check) && check.Port.Length == 0 ? check with { Port = port } : check;

    public static CheckSpec WithoutPort(CheckSpec check, string port) => IsOfPort(check) && check.Port == port ? check with { Port = "" } : check;

    private static CheckSpec Of(CheckKind kind, CheckSpec check) => check with { Kind = kind, Name = kind.Word() };

    private static bool IsOfPort(CheckSpec check) => check.AsksForPath || check.Kind == CheckKind.Grpc;

    private static RecordForm<CheckSpec> Asking(RecordForm<CheckSpec> form, string path, bool isWhole)
    {
        form.AddKey(
            "http",
            new TextShape($"a path, such as {path}"),
            (check, file) => file.Find("http") is YamlText text ? Of(CheckKind.Http, check) with { Path = text.Value } : check,
            (check, _) => check.Kind == CheckKind.Http ? Nodes.Of(check.Path) : null,
            "path that must answer with a status from 200 to 399");
        form.AddKey(
            "https",
            new TextShape($"a path, such as {path}"),
            (check, file) => file.Find("https") is YamlText text ? Of(CheckKind.Https, check) with { Path = text.Value } : check,
            (check, _) => check.Kind == CheckKind.Https ? Nodes.Of(check.Path) : null,
            "like `http`, for a port that serves HTTPS with any certificate; proxies then forward requests to it over HTTPS");
        if (isWhole)
        {
            form.AddKey(
                "tcp",
                PortName,
                (check, file) => file.Find("tcp") is YamlText text ? Of(CheckKind.Tcp, check) with { Port = text.Value } : check,
                (check, _) => check.Kind == CheckKind.Tcp ? Nodes.Of(check.Port) : null,
                "name of the port that must accept a connection");
            form.AddKey(
                "grpc",
                new TextShape("the name of a service, or \"\" for the whole server"),
                (check, file) => file.Find("grpc") is YamlText text ? Of(CheckKind.Grpc, check) with { Path = text.Value } : check,
                (check, _) => check.Kind == CheckKind.Grpc ? Nodes.Of(check.Path) : null,
                "service that must report as serving in the gRPC health protocol; \"\" for the whole server");
        }

        form.AddKey(
            "command",
            Forms.Arguments.Shape,
            (check, file) => file.Find("command") is { } command ? Of(CheckKind.Command, check) with { Command = Nodes.Command(command) } : check,
            (check, _) => check.Kind == CheckKind.Command ? Nodes.Of(check.Command) : null,
            "program and arguments; exit code 0 is healthy. It runs as the instance's user, with its environment");
        form.AddKey(
            "host",
            new HostShape(),
            (check, file) => check.AsksForPath ? check with { Command = Nodes.Texts(file.Find("host")) } : check,
            (check, _) => check.Host is { } host ? Nodes.Of(host) : null,
            "Host header that `http` and `https` send",
            "the node's address and the port");
        form.AddKey(
            "port",
            PortName,
            (check, file) => IsOfPort(check) ? check with { Port = file.Text("port") } : check,
            (check, _) => IsOfPort(check) && check.Port.Length > 0 ? Nodes.Of(check.Port) : null,
            $"name of the port for http{(isWhole ? ", https and grpc" : " and https")}; not needed if there is only one port");
        if (isWhole)
        {
            form.AddKey(
                "name",
                Forms.Word.Shape,
                (check, file) => check with { Name = file.Text("name", check.Name) },
                (check, _) => check.Name == check.Kind.Word() ? null : Nodes.Of(check.Name),
                "name of the check in messages",
                "its kind");
        }

        return form
            .AddStored("name", Forms.Word, c => c.Name, (c, name) => c with { Name = name }, always: 1)
            .AddStored("kind", Forms.Choice<CheckKind>("process tcp http grpc command", fourth: "https"), c => c.Kind, (c, kind) => c with { Kind = kind }, always: 1)
            .AddStored("port", Forms.Word, c => c.Port, (c, port) => c with { Port = port }, always: 1)
            .AddStored("path", Forms.Word, c => c.Path, (c, text) => c with { Path = text }, always: 1)
            .AddStored("command", Forms.Arguments, c => c.Command, (c, command) => c with { Command = command }, always: 1);
    }

    private static RecordForm<CheckSpec> Timed(RecordForm<CheckSpec> form, string timeout, string failures, string successes) => form
        .Add("every", Forms.Time.UpTo(SpecLimits.HourMs), c => c.IntervalMs, (c, ms) => c with { IntervalMs = ms }, "interval between checks", stored: "interval_ms", always: 1)
        .Add("timeout", Forms.Time.UpTo(FormerTimeoutMs), c => c.TimeoutMs, (c, ms) => c with { TimeoutMs = ms }, timeout, stored: "timeout_ms", always: 1)
        .Add("failures", Forms.Number(1, SpecLimits.CheckFailures).UpTo(FormerFailures), c => c.Failures, (c, count) => c with { Failures = count }, failures, always: 1)
        .Add("successes", Forms.Number(1, 100), c => c.Successes, (c, count) => c with { Successes = count }, successes, always: 1);
}
