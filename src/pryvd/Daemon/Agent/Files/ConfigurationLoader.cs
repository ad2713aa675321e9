using System.Collections.Immutable;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Fluid.Values;
using Google.Protobuf;
using Grpc.Core;
using Pryvd.Agent.Core;
using Pryvd.Agent.Replicas;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Model.Postgres;
using Pryvd.Specs;

namespace Pryvd.Agent.Files;

/// <summary>
/// Loads one instance's configuration and records which inputs were used. The configuration is loaded again only when one of
/// these inputs changes.
/// </summary>
internal sealed class ConfigurationLoader(Assignment assignment, TemplateData data, SecretCache secrets)
{
    /// <summary>
    /// Retry interval after a template times out. The interval is long so that a slow template does not monopolize the CPU.
    /// </summary>
    private static readonly TimeSpan SlowRetryInterval = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, ExtraVar?> _variables = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TemplateList<TemplateInstance>> _instances = new(StringComparer.Ordinal);
    private readonly RoleInfo? _role = data.RoleOf(assignment);
    private TemplateList<TemplateNode>? _nodes;
    private TemplateList<Route>? _routes;
    private string? _zone;
    private long _slowAt;

    public Assignment Assignment => assignment;

    /// <summary>
    /// Whether a retry may succeed without any change: a secret could not be decrypted, a file could not be written, or a
    /// template timed out.
    /// </summary>
    public bool MayRetry { get; private set; }

    /// <inheritdoc cref="Configuration.ListsInstances"/>
    public bool ListsInstances => _routes is not null || _instances.Count > 0;

    public IEnumerable<VarName> Secrets =>
        _variables.Values.OfType<ExtraVar>().Where(item => item.IsSecret).Select(item => item.Name);

    /// <summary>
    /// Maps each decrypted secret value (as JSON) to its name, so that messages can be redacted. Includes secrets used only in
    /// configuration files, because programs may print those too.
    /// </summary>
    public IReadOnlyDictionary<string, string> OpenSecrets()
    {
        var open = new Dictionary<string, string>(StringComparer.Ordinal);
        var ofFiles = TemplateVariables
            .RequiredBy(assignment.Spec)
            .SelectMany(TemplateVariables.Prefixes)
            .Select(key => data.Variable(assignment.Instance.Component, key));
        foreach (var item in _variables.Values.Concat(ofFiles).OfType<ExtraVar>().Where(item => item.IsSecret))
        {
            secrets.CachedValues(item).ToList().ForEach(json => open[json] = ClusterVariables.Prefix + item.Name.Key);
        }

        return open;
    }

    public bool IsUpToDate(TemplateData now) =>
        (!MayRetry || (_slowAt != 0 && Stopwatch.GetElapsedTime(_slowAt) < SlowRetryInterval))
        && (now.Self.Address, now.Self.Bind) == (data.Self.Address, data.Self.Bind)
        && _variables.All(item => ReferenceEquals(now.Variable(assignment.Instance.Component, item.Key), item.Value))
        && _instances.All(item => ReferenceEquals(now.Instances(item.Key), item.Value))
        && (_role?.IsEquivalentTo(now.RoleOf(assignment)) ?? true)
        && (_zone is null || now.Zone == _zone)
        && (_nodes is null || ReferenceEquals(now.Nodes, _nodes))
        && (_routes is null || ReferenceEquals(now.RoutesFor(assignment), _routes));

    /// <summary>Loads the configuration and updates the rendered files.</summary>
    public async Task<Configuration> RunAsync(RenderedFiles folder, CancellationToken cancel)
    {
        var (values, error) = await ValuesAsync(cancel);
        var warning = "";
        var (errorCode, warningCode) = (StatusReason.None, StatusReason.None);
        var contents = new List<(FileSpec File, string Content)>();
        foreach (var file in assignment.Spec.Files)
        {
            try
            {
                var content = await RenderAsync(file, cancel);
                folder.Put(assignment, file, content);
                contents.Add((file, content));
            }
            catch (Exception failure) when (failure is not OperationCanceledException)
            {
                var isSlow = failure is ConfigurationException { IsSlow: true };
                _slowAt = isSlow ? Stopwatch.GetTimestamp() : _slowAt;
                MayRetry |= isSlow || failure is not ConfigurationException;
                var exceedsLimit = failure is ConfigurationException { ExceedsLimit: true };
                if (folder.Read(assignment, file) is { } previous)
                {
                    if (warning.Length == 0)
                    {
                        warningCode = exceedsLimit ? StatusReason.TemplateRefused : StatusReason.FormerFile;
                    }

                    warning =
                        warning.Length > 0 ? warning : $"file {file.Path} {StatusReasons.PreviousFileInUse}: {failure.Message}";
                    contents.Add((file, previous));
                }
                else
                {
                    if (error.Length == 0 && exceedsLimit)
                    {
                        errorCode = StatusReason.TemplateRefused;
                    }

                    if (error.Length == 0)
                    {
                        error = isSlow
                            ? $"file {file.Path} is not rendered yet: {failure.Message}; retrying every {SlowRetryInterval.TotalSeconds} s"
                            : $"file {file.Path} could not be rendered: {failure.Message}";
                    }
                }
            }
        }

        return new Configuration
        {
            Generation = assignment.Generation,
            SpecVersion = assignment.SpecVersion,
            Values = values,
            Secrets = Secrets.Any() ? OpenSecrets() : Configuration.None.Secrets,
            Error = error,
            ErrorCode = errorCode,
            Warning = warning,
            WarningCode = warningCode,
            ContentHashes = ComputeHashes(contents),
            ListsInstances = ListsInstances,
            Role = _role,
        };
    }

    /// <summary>
    /// Returns the values of the variables that the component references, and an error message for the first variable that is not
    /// set.
    /// </summary>
    public async Task<(IReadOnlyDictionary<string, string> Values, string Problem)> ValuesAsync(CancellationToken cancel)
    {
        var values = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var error = "";
        foreach (var key in ClusterVariables.KeysOf(assignment.Spec))
        {
            try
            {
                values[ClusterVariables.Prefix + key] = await ValueAsync(key, cancel);
            }
            catch (ConfigurationException failure)
            {
                error = error.Length > 0 ? error : failure.Message;
            }
        }

        return (values, error);
    }

    /// <exception cref="ConfigurationException">The template failed.</exception>
    public Task<string> RenderAsync(FileSpec file, CancellationToken cancel)
    {
        if (file.IsText)
        {
            return Task.FromResult(file.Template);
        }

        var self = CloneView.SelfOf(assignment, data.Self.For(assignment.Spec));
        List<(string, FluidValue)> names =
        [
            ("instance", TemplateValues.OwnInstance(CloneView.AssignmentOf(assignment), self, data.Group, _role)),
            ("var", new VariableLookup("", key => FindAsync(key, cancel), Unset)),
            (
                "instances",
                new InstancesLookup(name =>
                {
                    var component = InOwnNamespace(name);
                    var list = _instances[component] = data.Instances(component);
                    return file.OnChange == FileChange.Restart ? TemplateValues.StableFields(list) : list.Value;
                })
            ),
        ];
        if (file.Template.Contains(PostgresReplicas.ScriptName, StringComparison.Ordinal))
        {
            names.Add((PostgresReplicas.ScriptName, StringValue.Create(ReplicaScripts.Postgres)));
        }

        if (file.Template.Contains("nodes", StringComparison.Ordinal))
        {
            names.Add(("nodes", (_nodes = data.Nodes).Value));
        }

        // A file that restarts its instance on every change must not read the routes. A restart changes the routes, so it would
        // restart forever.
        if (file.OnChange != FileChange.Restart && file.Template.Contains("routes", StringComparison.Ordinal))
        {
            names.Add(("routes", (_routes = data.RoutesFor(assignment)).Value));
        }

        if (assignment.Instance.Component == PublicZone.Component)
        {
            _zone = data.Zone;
            names.Add((TemplateZone.Name, _zone.Length > 0 ? TemplateValues.FromJson(_zone) : throw Unset(PublicZone.Key)));
        }

        return TemplateRenderer.RunAsync(file.Template, names, cancel);
    }

    private string InOwnNamespace(string component)
    {
        var space = NamespaceName.OfComponent(assignment.Instance.Component);
        var full = NamespaceName.Qualify(space, component);
        return NamespaceName.OfComponent(full) == space
            ? full
            : throw new ConfigurationException("a template cannot list the instances of another namespace");
    }

    private async Task<string> ValueAsync(string key, CancellationToken cancel)
    {
        var text = ExtraVar.Unquote(await FindAsync(key, cancel) ?? throw Unset(key));
        return !text.Contains('\0')
            ? text
            : throw new ConfigurationException(
                $"variable {key} has a NUL character, which is not allowed in arguments or environment variables"
            );
    }

    private ConfigurationException Unset(string key) =>
        new(ClusterVariables.UnsetMessage(key, assignment.Instance.Component, data.Self.Name)) { Name = key };

    /// <summary>Returns the variable as JSON, or null if it is not set.</summary>
    /// <exception cref="ConfigurationException">The secret cannot be decrypted at the moment.</exception>
    private async ValueTask<string?> FindAsync(string key, CancellationToken cancel)
    {
        var item = _variables[key] = data.Variable(assignment.Instance.Component, key);
        try
        {
            return item is { IsSecret: true } ? await secrets.OpenAsync(item, cancel) : item?.Json;
        }
        catch (RpcException failure)
        {
            MayRetry = true;
            throw new ConfigurationException($"secret {key} cannot be decrypted now: {failure.Status.Detail}");
        }
    }

    private ImmutableSortedDictionary<string, string> ComputeHashes(IReadOnlyList<(FileSpec File, string Content)> contents)
    {
        var hashes = contents
            .Where(item => item.File.OnChange is FileChange.Signal or FileChange.Command)
            .ToDictionary(item => item.File.Path, item => Hash(item.Content));
        var atStart = contents
            .Where(item => item.File.OnChange == FileChange.Restart)
            .Select(item => $"{item.File.Path}\n{item.Content}")
            .ToList();
        var variables = ClusterVariables
            .KeysOf(assignment.Spec with { Files = [], Checks = [], Prepare = [], Hooks = new Dictionary<string, HookSpec>() })
            .Select(key => (Key: key, Item: _variables.GetValueOrDefault(key)))
            .ToList();
        string StartHash(Func<ByteString, string> idOfSecret) =>
            Hash(string.Join('\0', atStart.Concat(variables.Select(used => $"{used.Key}\n{Identity(used.Item, idOfSecret)}"))));

        if (atStart.Count + variables.Count > 0)
        {
            hashes[Configuration.StartKey] = StartHash(value => value.ToBase64());
        }

        if (variables.Exists(used => used.Item is { IsSecret: true }))
        {
            hashes[Configuration.StableStartKey] = StartHash(SealedValue.IdOf);
        }

        if (_role is not null)
        {
            hashes[Configuration.RoleKey] = _role.Fingerprint;
        }

        return hashes.ToImmutableSortedDictionary(StringComparer.Ordinal);
    }

    /// <summary>
    /// Returns the text that is hashed to detect changes of a variable. A secret is known by its ciphertext, because the hash of
    /// a short plaintext could be brute-forced.
    /// </summary>
    private static string Identity(ExtraVar? item, Func<ByteString, string> idOfSecret) =>
        item switch
        {
            null => "",
            { IsSecret: true } => idOfSecret(item.Sealed),
            _ => item.Json,
        };

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..32];
}
