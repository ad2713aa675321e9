using System.CommandLine;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;
using Pryvd.Rpc;

namespace Pryvd.Cli.Calling;

/// <summary>One run of one verb: its arguments, its connection to the daemon, and its output.</summary>
internal sealed class Call : IDisposable
{
    public static readonly TimeSpan DefaultLongTimeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromSeconds(10);

    private readonly Kit _kit;
    private readonly ParseResult _arguments;
    private readonly Lock _connecting = new();
    private Connection? _connection;
    private TimeSpan _way;

    public Call(Kit kit, ParseResult arguments, CancellationToken stop)
    {
        _kit = kit;
        _arguments = arguments;
        Stop = stop;
    }

    public CancellationToken Stop { get; }

    public Terminal Terminal => _kit.Terminal;

    public CliParts? Parts => _kit.Parts;

    /// <summary>Whether errors are also printed as JSON. Unlike <see cref="Output"/>, this accepts an invalid format, which may be the error.</summary>
    public bool WantsJsonErrors => Text(_kit.Output, "PRYVD_OUTPUT") == "json";

    public Output Output => field ??= new Output(Terminal, IsJson);

    /// <summary>Opened at its first use, so that wrong usage never reaches the daemon, and again when its way over ssh was cut.</summary>
    public Connection Daemon
    {
        get
        {
            lock (_connecting)
            {
                return _connection = _connection is { IsCut: true } cut ? Again(cut) : _connection ?? Connect();
            }
        }
    }

    /// <summary>The context that was named for this one command; null for none.</summary>
    public string? ContextName => Text(_kit.Context, "PRYVD_CONTEXT");

    /// <summary>The value of --timeout, or of PRYVD_TIMEOUT; null when neither is set.</summary>
    public TimeSpan? Timeout => GivenTimeout ?? TimeoutOfEnvironment;

    /// <summary>For how long a command waits for what the cluster does by itself.</summary>
    public TimeSpan LongTimeout => Timeout ?? DefaultLongTimeout;

    /// <summary>The value of --timeout for this one command.</summary>
    public TimeSpan? GivenTimeout => Value(_kit.Timeout);

    public T? Value<T>(Option<T> option) => _arguments.GetValue(option);

    public T Value<T>(Argument<T> argument) => _arguments.GetRequiredValue(argument);

    public T? Optional<T>(Argument<T?> argument) => _arguments.GetValue(argument);

    public ReadMode Mode(Option<bool> stale) => new() { Stale = Value(stale) };

    /// <summary>Reads. Without a leader it tries again until the time is over.</summary>
    public Task<T> Read<T>(Func<CallOptions, AsyncUnaryCall<T>> call) => NewAttempts().Run(call);

    /// <summary>Writes. Every try has the same request id, so that the write is applied once.</summary>
    public async Task<T> Write<T>(Func<string, CallOptions, AsyncUnaryCall<T>> call)
    {
        var attempts = NewAttempts();
        var id = await attempts.Run(options => Daemon.Cluster.NewRequestIdAsync(new NewRequestIdRequest(), options));
        return await attempts.Run(options => call(id.RequestId, options));
    }

    /// <summary>As the other one; the request gets the id.</summary>
    public Task<T> Write<T>(IIdentifiedRequest request, Func<CallOptions, AsyncUnaryCall<T>> call) => Write((id, options) =>
    {
        request.RequestId = id;
        return call(options);
    });

    /// <summary>Calls once, because the answer is about this moment and this node.</summary>
    public async Task<T> Once<T>(Func<CallOptions, AsyncUnaryCall<T>> call, TimeSpan? timeout = null)
    {
        var patience = Patience(timeout ?? _defaultTimeout);
        var deadline = Terminal.Clock.GetUtcNow() + patience;
        using var under = call(new CallOptions(deadline: deadline.UtcDateTime, cancellationToken: Stop));
        return await under;
    }

    /// <summary>Options for a stream, which has no deadline unless one was given.</summary>
    public CallOptions StreamOptions(TimeSpan? timeout) =>
        new(deadline: timeout is { } bound ? (Terminal.Clock.GetUtcNow() + bound).UtcDateTime : null, cancellationToken: Stop);

    /// <summary>Explains an exception, after a look at the socket or the status when that helps.</summary>
    public async Task<CliException> Explain(Exception e)
    {
        var failure = _connection is null ? Failure.Of(e, Stop.IsCancellationRequested) : await Failure.Explain(e, _connection, Stop);
        if (failure is { ExitCode: ExitCode.NotFound, Hint: null } && e is RpcException && _connection is not null)
        {
            return new CliException(failure.ExitCode, failure.Message, await NearNames.Hint(_connection, _arguments.CommandResult.Tokens.Concat(_arguments.CommandResult.Children.SelectMany(child => child.Tokens)).Select(token => token.Value), Stop));
        }

        return failure is { ExitCode: ExitCode.WrongUsage, Hint: null } ? CliException.Usage(failure.Message, UsageError.SeeHelp(_arguments)) : failure;
    }

    /// <summary>The same command for what has to come to its end after Ctrl-C.</summary>
    public Call Lasting() => new(_kit, _arguments, CancellationToken.None);

    public void Dispose() => _connection?.Dispose();

    /// <summary>What was said for this command wins over what the environment says, and that over the context that is used.</summary>
    private Connection Connect()
    {
        var socket = Value(_kit.Socket) ?? (Value(_kit.Context) is null ? Text(_kit.Socket, "PRYVD_SOCKET") : null);
        if (socket is not null)
        {
            return new Connection(socket);
        }

        var contexts = ContextFile.Read(Terminal);
        var address = contexts.Find(ContextName ?? contexts.Current);
        if (address.Host is null)
        {
            return new Connection(address.Socket);
        }

        var start = Terminal.Clock.GetTimestamp();
        var connection = OperatingSystem.IsWindows()
            ? new Connection(SshPipe.Open(address, Terminal, Timeout, Stop), address.Host)
            : new Connection(SshTunnel.Open(address, Terminal, Timeout, Stop), address.Host);
        _way = Terminal.Clock.GetElapsedTime(start);
        return connection;
    }

    /// <summary>A failure counts as that of a call, so that a watch goes on trying.</summary>
    private Connection Again(Connection cut)
    {
        try
        {
            var connection = Connect();
            cut.Dispose();
            return connection;
        }
        catch (CliException lost)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, lost.Message, lost));
        }
    }

    /// <summary>How long to try, once the way to the daemon is there: what that took of --timeout is gone, but nobody's default ends before a slow ssh.</summary>
    private TimeSpan Patience(TimeSpan otherwise)
    {
        _ = Daemon;
        return Timeout - _way ?? otherwise;
    }

    private bool IsJson => Text(_kit.Output, "PRYVD_OUTPUT") switch
    {
        null or "table" => false,
        "json" => true,
        { } other => throw CliException.Usage($"PRYVD_OUTPUT is '{other}'; it must be table or json."),
    };

    private TimeSpan? TimeoutOfEnvironment => Terminal.Environment("PRYVD_TIMEOUT") switch
    {
        null or "" => null,
        { } text when DurationText.TryParse(text, out var timeout) => timeout,
        { } text => throw CliException.Usage($"PRYVD_TIMEOUT is '{text}'; write a duration such as 500ms, 10s or 2m."),
    };

    private string? Text(Option<string?> option, string variable) =>
        Value(option) ?? (Terminal.Environment(variable) is { Length: > 0 } text ? text : null);

    private Attempts NewAttempts() => new(Terminal.Clock, Patience(_defaultTimeout), Stop);
}
