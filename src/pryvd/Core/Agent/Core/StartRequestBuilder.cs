using System.Globalization;
using Pryv.Consensus;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Core;

public static class StartRequestBuilder
{
    private const string SearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    /// <summary>Builds the request to start a process.</summary>
    /// <param name="run">An id for the new process, higher than all earlier ids.</param>
    /// <param name="leaseEndBootMs">The lease expiry, for leased instances.</param>
    /// <returns>The request. Its executable may still be relative to the artifact, or a name to look up on the search
    /// path.</returns>
    public static StartRequest Create(
        Assignment assignment,
        AgentSelf self,
        Epoch epoch,
        Configuration configuration,
        long run,
        long? leaseEndBootMs
    )
    {
        var spec = assignment.Spec;
        var environment = EnvironmentOf(assignment, self, epoch, configuration);
        if (
            spec.Image is not null
            && Standbys.IsContinuous((assignment.Parent ?? assignment).Spec)
            && PostgresImage.VariableForMirror(spec.Image) is var (name, value)
        )
        {
            environment.TryAdd(name, value);
        }

        return new StartRequest
        {
            Instance = assignment.Instance,
            Generation = assignment.Generation,
            Run = run,
            SpecVersion = assignment.RunVersion,
            Restart = assignment.Restart,
            Driver = spec.Driver,
            Container = spec.Image is { } image
                ? ContainerOf(assignment, image, self) with
                {
                    Keep = ContainerReuse.KeepOf(assignment, configuration),
                    Settings = WithHostName(
                        SettingsOf(spec, text => Interpolate(text, environment, configuration.Values)),
                        assignment,
                        self
                    ),
                }
                : null,
            Command = [.. spec.Command.Select(text => Interpolate(text, environment, configuration.Values))],
            Environment = environment,
            WorkingDirectory = environment.GetValueOrDefault(InstanceVariables.Artifact, "/"),
            User = spec.UserAndGroup,
            Capabilities = spec.Capabilities,
            Unit =
            [
                .. spec.Unit.SelectMany(setting =>
                    setting.Value.Select(text => UnitLine(setting.Key, text, environment, configuration.Values))
                ),
            ],
            AutoPorts =
            [
                .. spec
                    .Ports.Where(port =>
                        port.Fixed is null
                        && port.Protocol != PortProtocol.Udp
                        && port.Part == assignment.Owner.Part
                        && !assignment.IsRelease
                    )
                    .Select(port => assignment.Ports[port.Name]),
            ],
            ForwardedPorts = CloneView.ForwardedPorts(assignment, self),
            Stop = spec.Stop,
            Limits = spec.Limits,
            LogFolder = self.Paths.LogsOf(assignment.Instance),
            Logs = spec.Logs,
            LeaseEndBootMs = leaseEndBootMs,
        };
    }

    /// <summary>Creates the redactor for messages about the instance.</summary>
    public static Redactor RedactorFor(Assignment assignment, AgentSelf self, Epoch epoch, Configuration configuration) =>
        Redactor.Create(assignment.Spec, EnvironmentOf(assignment, self, epoch, configuration), configuration);

    /// <summary>
    /// Builds one line of a systemd unit file. Variable values are escaped, so that systemd does not expand them.
    /// </summary>
    internal static string UnitLine(
        string key,
        string text,
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyDictionary<string, string> variables
    )
    {
        var filled = Placeholders.Expand(text, name =>
            environment.TryGetValue(name, out var value) || variables.TryGetValue(name, out value)
                ? SystemdText.Escape(key, value)
                : $"${{{name}}}"
        );
        return $"{key}={filled}";
    }

    private static ContainerRequest ContainerOf(Assignment assignment, ImageSpec image, AgentSelf self)
    {
        var files = assignment.Spec.Files.Count > 0 ? self.Paths.FilesOf(assignment.Instance) : null;
        return new ContainerRequest(
            self.Paths.Version(VersionKey.For(assignment)),
            self.Paths.RootOf(assignment),
            image.Data,
            files
        )
        {
            PartFolder = assignment.Parent is null ? "" : $"/{SpecRules.PrivateFolders}/{assignment.Owner.Part}",
            Folders = assignment.Spec.Folders,
            Caches = self.Paths.Caches(assignment),
            FileMounts =
            [
                .. assignment
                    .Spec.Files.Where(file => file.Mount.Length > 0)
                    .Select(file => new ContainerMount($"{files}/{file.Path}", file.Mount, IsReadOnly: true)),
            ],
            ImageArchive = $"{self.Paths.Artifacts}/{assignment.Spec.Artifact?.Sha256}",
            Bundles = assignment.Spec.Bundles,
            Part = assignment.Parent is null ? null : assignment,
            WritableFiles = [.. assignment.Spec.Files.Where(file => file.IsWritten).Select(file => file.Path)],
            Network = PartNetworks.For(assignment, self),
        };
    }

    private static Dictionary<string, IReadOnlyList<string>> SettingsOf(ComponentSpec spec, Func<string, string> interpolate) =>
        spec.Container.ToDictionary(
            setting => setting.Key,
            setting =>
                (IReadOnlyList<string>)[.. setting.Value.Select(text => InterpolateSetting(setting.Key, text, interpolate))],
            StringComparer.Ordinal
        );

    /// <summary>
    /// Names a copy on another node after that node. Programs such as Celery and Sidekiq identify themselves by their host name.
    /// </summary>
    private static Dictionary<string, IReadOnlyList<string>> WithHostName(
        Dictionary<string, IReadOnlyList<string>> settings,
        Assignment assignment,
        AgentSelf self
    )
    {
        if (assignment.Parent is { Spec.Kind: not MemberKind.Main } && PartNetworks.HasOwnAddress(assignment))
        {
            var name = $"{assignment.Instance.Part}-{self.Name}";
            settings.TryAdd("hostname", [name[..Math.Min(name.Length, SpecLimits.NameCharacters)]]);
        }

        return settings;
    }

    private static string InterpolateSetting(string key, string text, Func<string, string> interpolate)
    {
        if (key == ContainerSettings.Shares)
        {
            return FstabEntry.Expand(text, interpolate);
        }

        return ContainerSettings.ExpandsVariables(key, text) ? interpolate(text) : text;
    }

    /// <summary>The whole environment of an instance, its hooks and its command checks.</summary>
    public static SortedDictionary<string, string> EnvironmentOf(
        Assignment assignment,
        AgentSelf self,
        Epoch epoch,
        Configuration configuration
    )
    {
        (assignment, self) = (CloneView.AssignmentOf(assignment), CloneView.SelfOf(assignment, self.For(assignment.Spec)));
        var data = self.Paths.DataOf(assignment);
        var all = EnvironmentOf(VersionKey.For(assignment), assignment.Spec, self);
        all["HOME"] = data;
        all[InstanceVariables.Instance] = assignment.Instance.Parent.ToString();
        all[InstanceVariables.Ordinal] = assignment.Instance.Ordinal.ToString(CultureInfo.InvariantCulture);
        all[InstanceVariables.Data] = data;
        all[InstanceVariables.Generation] = assignment.Generation.ToString(CultureInfo.InvariantCulture);
        all[InstanceVariables.Epoch] = epoch.ToString();
        foreach (var (name, port) in assignment.Ports)
        {
            all[InstanceVariables.PortOf(name)] = PartNetworks
                .PortFor(assignment, name, port)
                .ToString(CultureInfo.InvariantCulture);
        }

        if (PartNetworks.IsIsolated(assignment))
        {
            all[InstanceVariables.Bind] = PartNetworks.AnyAddress;
        }

        if (self.StatsdPort is { } statsd)
        {
            var port = PartNetworks.IsIsolated(assignment) ? StatsdAddress.ContainerPort : statsd;
            all[InstanceVariables.StatsdHost] = StatsdAddress.For(assignment.Instance);
            all[InstanceVariables.StatsdPort] = port.ToString(CultureInfo.InvariantCulture);
        }

        if (assignment.IsRelease)
        {
            all[InstanceVariables.Hook] = HookNames.Release;
        }

        if (configuration.Role is { } role)
        {
            AddRole(all, assignment, role);
        }

        if (assignment.Spec.Cloned is { } clone)
        {
            AddClone(all, assignment, clone);
        }

        if (assignment.Spec.Files.Count > 0)
        {
            all[InstanceVariables.Files] = self.Paths.FilesOf(assignment.Instance);
        }

        if (assignment.Spec.Artifact is null)
        {
            all[InstanceVariables.Artifact] = data;
        }

        return WithComponentEnvironment(
            assignment.Spec.Image is { } image ? InContainer(all, image) : all,
            assignment.Spec,
            configuration
        );
    }

    private static void AddClone(SortedDictionary<string, string> all, Assignment assignment, CloneSpec clone)
    {
        all[InstanceVariables.CloneOf] = clone.Of;
        if (clone.IsIsolated)
        {
            all[InstanceVariables.Isolated] = "1";
        }

        if (clone.IsPrimary)
        {
            AddRole(all, assignment, new RoleInfo(InstanceRole.Primary, Primary: null));
        }
    }

    private static void AddRole(SortedDictionary<string, string> all, Assignment assignment, RoleInfo role)
    {
        all[InstanceVariables.Role] = role.Role.Word();
        all[InstanceVariables.Copy] = assignment.Instance.Copy.ToString(CultureInfo.InvariantCulture);
        all[InstanceVariables.Primary] = role.Primary?.Instance.ToString() ?? "";
        all[InstanceVariables.PrimaryAddress] = role.Primary?.Address ?? "";
        foreach (var name in assignment.Ports.Keys)
        {
            all[InstanceVariables.PrimaryPortOf(name)] =
                role.Primary?.Ports.TryGetValue(name, out var port) == true ? port.ToString(CultureInfo.InvariantCulture) : "";
        }
    }

    /// <summary>
    /// Returns the environment for a container. Only pryvd's own variables are passed, because the image defines its own search
    /// path, user and locale.
    /// </summary>
    private static SortedDictionary<string, string> InContainer(SortedDictionary<string, string> all, ImageSpec image) =>
        new(
            all.Where(v =>
                    v.Key.StartsWith(InstanceVariables.Prefix, StringComparison.Ordinal)
                    && !InstanceVariables.HostPaths.Contains(v.Key)
                )
                .ToDictionary(),
            StringComparer.Ordinal
        )
        {
            [InstanceVariables.Data] = image.Data.FirstOrDefault("/"),
        };

    /// <summary>
    /// Returns the environment for a component's prepare steps. It contains only the variables that are the same for all
    /// instances of the version on this node.
    /// </summary>
    public static SortedDictionary<string, string> EnvironmentOfPrepare(
        VersionKey key,
        ComponentSpec spec,
        AgentSelf self,
        Configuration configuration
    ) => WithComponentEnvironment(EnvironmentOf(key, spec, self), spec, configuration);

    /// <summary>
    /// Replaces each <c>${NAME}</c> with the value of the environment variable or cluster variable. Unknown names are left
    /// unchanged.
    /// </summary>
    public static string Interpolate(
        string text,
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyDictionary<string, string> variables
    ) =>
        Placeholders.Expand(text, name =>
            environment.TryGetValue(name, out var value) || variables.TryGetValue(name, out value) ? value : $"${{{name}}}"
        );

    private static SortedDictionary<string, string> EnvironmentOf(VersionKey key, ComponentSpec spec, AgentSelf self) =>
        new(self.Locale.ToDictionary(), StringComparer.Ordinal)
        {
            ["USER"] = spec.User ?? self.User,
            ["LOGNAME"] = spec.User ?? self.User,
            ["PATH"] = SearchPath,
            [InstanceVariables.Component] = spec.Name,
            [InstanceVariables.Node] = self.Name,
            [InstanceVariables.Datacenter] = self.Datacenter,
            [InstanceVariables.Address] = self.Address,
            [InstanceVariables.Bind] = self.Bind,
            [InstanceVariables.Artifact] = self.Paths.Version(key),
            [InstanceVariables.Socket] = self.Socket,
        };

    /// <summary>
    /// Adds the environment variables from the component file to the base environment. The added values may reference variables
    /// of the base environment and cluster variables.
    /// </summary>
    private static SortedDictionary<string, string> WithComponentEnvironment(
        SortedDictionary<string, string> baseEnvironment,
        ComponentSpec spec,
        Configuration configuration
    )
    {
        var all = new SortedDictionary<string, string>(baseEnvironment, StringComparer.Ordinal);
        foreach (var (name, value) in spec.Environment)
        {
            all[name] = Interpolate(value, baseEnvironment, configuration.Values);
        }

        return all;
    }
}
