using System.CommandLine;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;
using ComponentSpec = Pryvd.Model.Components.ComponentSpec;

namespace Pryvd.Cli.Client;

/// <summary>The context of one CLI command invocation: its arguments, its connection to the daemon, and its output.</summary>
internal sealed class Call : IDisposable
{
    public static readonly TimeSpan DefaultLongTimeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Commands that modify the particular machine that receives them. If that machine is unreachable, the CLI never sends these
    /// commands to another node instead.
    /// </summary>
    private static readonly string[] _oneMachineCommands = ["init", "join", "leave"];

    private readonly GlobalOptions _globals;
    private readonly ParseResult _arguments;
    private readonly Lock _connecting = new();
    private Call? _parent;
    private ContextAddress? _node;
    private Connection? _connection;
    private TimeSpan _connectDuration;
    private volatile bool _wantsReconnect;
    private RpcException? _unconfirmedWrite;
    private (Argument Argument, object Name)? _target;

    public Call(GlobalOptions globals, ParseResult arguments, CancellationToken stop)
    {
        _globals = globals;
        _arguments = arguments;
        Stop = stop;
    }

    public CancellationToken Stop { get; }

    public Terminal Terminal
    {
        get => field ?? _globals.Terminal;
        private set;
    }

    public DaemonEntryPoints? EntryPoints => _globals.EntryPoints;

    /// <summary>
    /// Whether errors are also printed as JSON. Unlike <see cref="Output"/>, this property does not throw if the output format is
    /// invalid, so it is safe to use while reporting an error.
    /// </summary>
    public bool WantsJsonErrors => Text(_globals.Output, "PRYVD_OUTPUT") == "json";

    public Output Output => field ??= new Output(Terminal, IsJson);

    /// <summary>
    /// The connection to the daemon. It is opened on first use, so that usage errors never reach the daemon, and reopened if its
    /// ssh tunnel has closed.
    /// </summary>
    public Connection Daemon
    {
        get
        {
            if (_parent is not null)
            {
                return _parent.Daemon;
            }

            lock (_connecting)
            {
                if (_connection is { } broken && (broken.IsTunnelClosed || _wantsReconnect))
                {
                    _wantsReconnect = false;
                    _connection = Reconnect(broken);
                }

                return _connection ??= Connect().NarrowTo(SelectedNamespace);
            }
        }
    }

    /// <summary>The name of the saved cluster connection (context) given by --context or PRYVD_CONTEXT, or null.</summary>
    public string? ContextName => Text(_globals.Context, "PRYVD_CONTEXT");

    /// <summary>The context through which the command connects, or null if a socket or an address was given instead.</summary>
    public string? UsedContext =>
        SelectedSocket is null && NodesInEnvironment.Count == 0 ? ContextName ?? ContextFile.Read(Terminal).Current : null;

    /// <summary>The value of --timeout, or of PRYVD_TIMEOUT; null when neither is set.</summary>
    public TimeSpan? Timeout => ExplicitTimeout ?? TimeoutOfEnvironment;

    /// <summary>How long a command waits for the cluster to carry out a change.</summary>
    public TimeSpan LongTimeout => Timeout ?? DefaultLongTimeout;

    /// <summary>The value of --timeout, ignoring PRYVD_TIMEOUT.</summary>
    public TimeSpan? ExplicitTimeout => Value(_globals.Timeout);

    /// <summary>Whether --timeout is a bare number, as in docker compose, where it has another meaning.</summary>
    public bool HasTimeoutWithoutUnit =>
        _arguments.GetResult(_globals.Timeout)?.Tokens is [var token] && token.Value.All(char.IsAsciiDigit);

    /// <summary>Whether the command may have changed a setting that the recovery file contains.</summary>
    public bool AffectsRecoveryFile { get; set; }

    /// <summary>The selected namespace. If there is none, names are those of the default namespace, and lists show all.</summary>
    public string? Namespace
    {
        get
        {
            var space = SelectedNamespace ?? CredentialNamespace;
            return space is not null && NamespaceName.Validate(space) is { } error
                ? throw CliException.Usage($"{error}.")
                : space;
        }
    }

    /// <summary>Like <see cref="Namespace"/>, but may also be a pattern such as pr-*.</summary>
    public string? NamespacePattern => SelectedNamespace ?? Daemon.Grant?.Namespace;

    public bool IsOutsideDefaultNamespace => Namespace is not (null or NamespaceName.Default);

    /// <summary>The scope of a variable if the command has no --scope.</summary>
    public string DefaultScope => NamespaceArguments.DefaultScope(SelectedNamespace ?? Namespace);

    /// <summary>Returns the full name of a component, an instance or a part.</summary>
    public string Qualify(string name) => NamespaceArguments.Name(Namespace, name);

    public T? Value<T>(Option<T> option) =>
        NamespaceArguments.Qualify(() => Namespace, option.HelpName, _arguments.GetValue(option));

    public T Value<T>(Argument<T> argument) =>
        _target is { } target && target.Argument == argument
            ? (T)target.Name
            : NamespaceArguments.Qualify(() => Namespace, argument.Name, _arguments.GetRequiredValue(argument));

    /// <summary>Gives an argument a full name that was not typed, such as that of the project in this folder.</summary>
    public void SetTarget(Argument<string> argument, string name) => _target = (argument, name);

    /// <summary>The project that a command for projects is about, if it has services and one instance.</summary>
    public ComponentSpec? Project { get; set; }

    /// <summary>Returns the name that messages have for an id.</summary>
    public string NameOf(string id)
    {
        var members = Project is null ? [] : Model.Projects.Project.MemberSpecsOf(Project);
        return DisplayNames.Format(members.FirstOrDefault(member => member.Name == id.Split('/')[0]), id);
    }

    public T? Optional<T>(Argument<T?> argument) =>
        NamespaceArguments.Qualify(() => Namespace, argument.Name, _arguments.GetValue(argument));

    public ReadMode Mode(Option<bool> stale) => new() { Stale = Value(stale) };

    /// <summary>Makes a read call. Retries until the timeout while there is no leader.</summary>
    public Task<T> Read<T>(Func<CallOptions, AsyncUnaryCall<T>> call) => NewAttempts().Run(call);

    /// <summary>Makes a write call. All retries use the same request id, so that the write is applied only once.</summary>
    public async Task<T> Write<T>(Func<string, CallOptions, AsyncUnaryCall<T>> call, TimeSpan? timeout = null)
    {
        var attempts = NewAttempts(timeout);
        var id = await attempts.Run(options => Daemon.Cluster.NewRequestIdAsync(new NewRequestIdRequest(), options));
        try
        {
            return await attempts.Run(options => call(id.RequestId, options));
        }
        catch (RpcException failure) when (failure.StatusCode is StatusCode.DeadlineExceeded or StatusCode.Unavailable)
        {
            (_parent ?? this)._unconfirmedWrite = failure;
            throw;
        }
    }

    /// <summary>Makes a write call and sets the request id on <paramref name="request"/>.</summary>
    public Task<T> Write<T>(IIdentifiedRequest request, Func<CallOptions, AsyncUnaryCall<T>> call, TimeSpan? timeout = null) =>
        Write(
            (id, options) =>
            {
                request.RequestId = id;
                return call(options);
            },
            timeout
        );

    /// <summary>Makes a call without retries. Used to query the connected node's current state.</summary>
    public async Task<T> Once<T>(Func<CallOptions, AsyncUnaryCall<T>> call, TimeSpan? timeout = null)
    {
        var remaining = RemainingTimeout(timeout ?? _defaultTimeout);
        var deadline = Terminal.Clock.GetUtcNow() + remaining;
        using var pending = call(new CallOptions(deadline: deadline.UtcDateTime, cancellationToken: Stop));
        return await pending;
    }

    /// <summary>Returns the gRPC options for a streaming call. The call has a deadline only if a timeout is given.</summary>
    public CallOptions StreamOptions(TimeSpan? timeout) =>
        new(deadline: timeout is { } bound ? (Terminal.Clock.GetUtcNow() + bound).UtcDateTime : null, cancellationToken: Stop);

    /// <summary>
    /// Converts an exception to a CLI error. If the exception alone does not explain the failure, tests the socket or queries the
    /// daemon's status to find the cause.
    /// </summary>
    public async Task<CliException> Explain(Exception e)
    {
        var failure = _connection is null
            ? Failure.FromException(e, Stop.IsCancellationRequested)
            : await Failure.Explain(e, _connection, Stop);
        if (failure is { ExitCode: ExitCode.NotFound, Hint: null } && e is RpcException && _connection is not null)
        {
            return new CliException(
                failure.ExitCode,
                failure.Message,
                await NameSuggestions.Hint(_connection, NameSuggestions.Candidates(_arguments, failure.Message), Stop)
            );
        }

        if (e == _unconfirmedWrite && failure.Code != ErrorCodes.OutcomeUnknown)
        {
            var message = $"{failure.Message} The change may have been stored all the same; check before you repeat it.";
            return new CliException(failure.ExitCode, message, failure.Hint).WithCode(failure.Code);
        }

        return failure is { ExitCode: ExitCode.WrongUsage, Hint: null }
            ? CliException.Usage(failure.Message, UsageError.SeeHelp(_arguments))
            : failure;
    }

    /// <summary>Returns a copy of this call that ignores Ctrl-C, for work that must finish after an interrupt.</summary>
    public Call Uncancellable() => new(_globals, _arguments, CancellationToken.None) { _node = _node };

    /// <summary>Makes this call use the context's own machine, or the only other one that answers. It never changes afterwards.</summary>
    public void ConnectToSurvivor()
    {
        if (UsedContext is not { } name)
        {
            return;
        }

        var contexts = ContextFile.Read(Terminal);
        if (contexts.Find(name) is { Host: not null, IsDirect: false } saved)
        {
            _connection = new ContextConnector(Terminal, name, saved, Timeout, Stop).ConnectToSurvivor(contexts.NodesOf(name));
            _node = _connection.Address;
        }
    }

    /// <summary>Returns a copy of this call that connects to one machine over ssh, whatever the context is.</summary>
    public Call On(ContextAddress node) => new(_globals, _arguments, Stop) { _node = node };

    /// <summary>
    /// Forces a new connection on the next use of <see cref="Daemon"/>. The node to connect to is chosen again from the saved
    /// node addresses.
    /// </summary>
    public void ReconnectOnNextUse() => _wantsReconnect = true;

    /// <summary>
    /// Returns a copy of this call that prints to standard error, for steps before a program whose output may be piped.
    /// </summary>
    public Call ToStandardError() =>
        new(_globals, _arguments, Stop)
        {
            Terminal = Terminal with { Out = Terminal.Error, OutIsTerminal = false, Pipe = null },
            _parent = this,
        };

    /// <summary>Returns the options that all commands share, as they were typed.</summary>
    public IEnumerable<string> GlobalArguments() =>
        from option in (Option[])[_globals.Output, _globals.Socket, _globals.Context, _globals.Namespace, _globals.Timeout]
        from token in _arguments.GetResult(option)?.Tokens ?? []
        select $"{option.Name}={token.Value}";

    public void Dispose() => _connection?.Dispose();

    /// <summary>
    /// Connects to the daemon. The address comes from the command-line options, else the environment variables, else the current
    /// context.
    /// </summary>
    /// <summary>The namespace that the option or the environment names. Reading it does not connect.</summary>
    public string? SelectedNamespace
    {
        get
        {
            var space = NamespaceArguments.AppliesTo(_arguments.CommandResult.Command)
                ? Text(_globals.Namespace, "PRYVD_NAMESPACE")
                : null;
            return space is null || NamespaceName.IsPattern(space)
                ? space
                : throw CliException.Usage($"{NamespaceName.Validate(space)}.");
        }
    }

    /// <summary>Only the cluster knows the namespace of a credential, so this connects if the command uses one.</summary>
    private string? CredentialNamespace
    {
        get
        {
            if (
                _node is not null
                || SelectedSocket is not null
                || !NamespaceArguments.AppliesTo(_arguments.CommandResult.Command)
            )
            {
                return null;
            }

            var hasCredential = NodesInEnvironment.Count > 0 || ContextFile.Read(Terminal).HasCredential(ContextName);
            return hasCredential && Daemon.Grant is { Namespace: not ("" or [.., '*']) } grant ? grant.Namespace : null;
        }
    }

    private string? SelectedSocket =>
        Value(_globals.Socket) ?? (Value(_globals.Context) is null ? Text(_globals.Socket, "PRYVD_SOCKET") : null);

    private IReadOnlyList<ContextAddress> NodesInEnvironment =>
        Value(_globals.Context) is null ? CredentialInput.Addresses(Terminal) : [];

    private Connection Connect()
    {
        if (_node is { } node)
        {
            return new ContextConnector(Terminal, context: "", node, Timeout, Stop).ConnectToSaved();
        }

        if (SelectedSocket is { } socket)
        {
            return new Connection(socket);
        }

        if (NodesInEnvironment is [var first, ..] nodes)
        {
            var credential = CredentialInput.Read(Terminal);
            var known = KnownNodes.None with
            {
                Logins = KnownNodes.None.Logins.SetItems(nodes.Select(one => KeyValuePair.Create($"{one}", $"{one}"))),
            };
            return new ContextConnector(Terminal, context: "", first, Timeout, Stop) { Credential = credential }.ConnectToAny(
                known
            );
        }

        var contexts = ContextFile.Read(Terminal);
        var name = ContextName ?? contexts.Current;
        var address = contexts.Find(name);
        if (address.Host is null)
        {
            return new Connection(address.Socket);
        }

        var start = Terminal.Clock.GetTimestamp();
        var connector = new ContextConnector(Terminal, name, address, Timeout, Stop);
        var connection = _oneMachineCommands.Contains(_arguments.CommandResult.Command.Name)
            ? connector.ConnectToSaved()
            : connector.ConnectToAny(contexts.NodesOf(name));
        _connectDuration = Terminal.Clock.GetElapsedTime(start);
        return connection;
    }

    /// <summary>
    /// Replaces a broken connection. A failure to reconnect is thrown as an RPC error, so that commands that watch a stream keep
    /// retrying.
    /// </summary>
    private Connection Reconnect(Connection broken)
    {
        try
        {
            var connection = Connect().NarrowTo(SelectedNamespace);
            broken.Dispose();
            return connection;
        }
        catch (CliException failure) when (failure.Code != ErrorCodes.PermissionDenied)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, failure.Message, failure));
        }
    }

    /// <summary>
    /// Connects to the daemon, then returns the time left for the call. If the user gave a timeout, the time spent connecting is
    /// deducted from it. The default timeout is not reduced, because connecting over ssh can be slow.
    /// </summary>
    private TimeSpan RemainingTimeout(TimeSpan otherwise)
    {
        _ = Daemon;
        return Timeout - _connectDuration ?? otherwise;
    }

    private bool IsJson =>
        Text(_globals.Output, "PRYVD_OUTPUT") switch
        {
            null or "table" => false,
            "json" => true,
            { } other => throw CliException.Usage($"PRYVD_OUTPUT is '{other}'; it must be table or json."),
        };

    private TimeSpan? TimeoutOfEnvironment =>
        Terminal.Environment("PRYVD_TIMEOUT") switch
        {
            null or "" => null,
            { } text when DurationText.TryParse(text, out var timeout) => timeout,
            { } text => throw CliException.Usage($"PRYVD_TIMEOUT is '{text}'; write a duration such as 500ms, 10s or 2m."),
        };

    private string? Text(Option<string?> option, string variable) =>
        Value(option) ?? (Terminal.Environment(variable) is { Length: > 0 } text ? text : null);

    private CallRetrier NewAttempts(TimeSpan? timeout = null) =>
        new(Terminal.Clock, RemainingTimeout(timeout ?? _defaultTimeout), Stop);
}
