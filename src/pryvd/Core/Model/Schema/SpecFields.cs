using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>
/// The table of all fields of a component. Each row defines a field's syntax, meaning and storage format, the release that
/// introduced it, and whether changing it restarts instances. File parsing, the JSON Schema, the manual, the stored state and the
/// compatibility check for older nodes are all derived from this table. <see cref="SpecRules"/> has the detailed validation. Add
/// new rows last, because fields are stored in this order.
/// </summary>
internal static class SpecFields
{
    /// <summary>The value of the 'count' key that requests one instance per node.</summary>
    public const string EachNode = "each_node";

    private const string Required = Field<ComponentSpec>.Required;
    private const string AsStated = "as stated";
    private const string Once = "once";
    private const string EachBoot = "each_boot";
    private const string Parts = "parts";

    private const string ReleasedContainerSettings =
        "entrypoint working_dir hostname extra_hosts dns machine tmpfs shm_size ulimits sysctls devices gpus cap_add cap_drop "
        + "group_add security_opt privileged read_only init ipc pid labels "
        + "read_only_data shares tty stdin_open domainname dns_search dns_opt cpuset cpu_shares memswap_limit "
        + "mem_swappiness oom_score_adj device_cgroup_rules runtime cgroup_parent cgroup userns_mode uts storage_opt";

    private static readonly string[] ContentKeys = ["artifact", "image"];

    private static readonly ListCodec<CheckSpec> HealthChecks = new(CheckCodecs.Check, "a list of checks");

    private static readonly ComponentSpec Empty = new()
    {
        Name = "",
        Count = 1,
        Command = [],
    };

    public static readonly RecordCodec<ComponentSpec> Table = CreateTable();

    private static readonly ObjectSchema Part = new([.. Keys(KeyScope.Part).Select(field => field.Key!)], [], ContentKeys)
    {
        AnyOf = ["command", "image"],
    };

    /// <summary>The schema of a component file.</summary>
    public static readonly ObjectSchema Document = new(
        [
            .. Keys(KeyScope.Component)
                .Select(field =>
                    field.Key!.Name == Parts
                        ? field.Key with
                        {
                            Schema = new MapSchema(Part, "a map of part names to programs"),
                        }
                        : field.Key
                ),
        ],
        [],
        ContentKeys
    )
    {
        AnyOf = ["command", "image", Parts],
    };

    /// <summary>
    /// The component file keys that describe a process. In a component with several services, they belong under each service
    /// instead of at the top level.
    /// </summary>
    public static readonly IReadOnlyList<string> ProcessKeys =
    [
        .. Table
            .Fields.Where(field => field is { Scope: KeyScope.Process, Key: not null })
            .Select(field => field.Key!.Name)
            .Where(name => name != "resources"),
    ];

    /// <summary>
    /// Returns the fields that a component file allows for a whole component or for one of its services (parts).
    /// </summary>
    public static IEnumerable<Field<ComponentSpec>> Keys(KeyScope kind) =>
        Table.Fields.Where(field => field.Key is not null && (field.Scope == KeyScope.Process || field.Scope == kind));

    /// <summary>Returns the defaults for keys that a component file omits.</summary>
    public static ComponentSpec Defaults(bool isImage, bool isScheduled) =>
        Empty with
        {
            Driver = isImage ? Driver.Container : Driver.Process,
            Restart = RestartPolicy.Default with { Retries = isScheduled ? 0 : null },
        };

    /// <summary>Returns the spec with default values in all fields that can change without a restart.</summary>
    public static ComponentSpec WithoutHotReloadable(ComponentSpec spec) =>
        Table.Fields.Where(field => field.IsHotReloadable).Aggregate(spec, (rest, field) => field.Reset(rest));

    private static ComponentSpec ReadStandby(ComponentSpec spec, YamlMap file)
    {
        if (file.Find("standby") is not { } node)
        {
            return spec;
        }

        spec = spec with { StandbyMs = Codecs.StandbyInterval.Read(node) };
        var impliesHome = Standbys.IsContinuous(spec) && file.Find("home") is null && Standbys.AreSupported(spec);
        return impliesHome ? spec with { Home = HomePolicy.Standby } : spec;
    }

    private static RecordCodec<ComponentSpec> CreateTable()
    {
        var table = new RecordCodec<ComponentSpec>(Empty);
        return table
            .Add(
                "component",
                Codecs.Word,
                s => s.Name,
                (s, name) => s with { Name = name },
                "the component's name: letters, digits and `._-`, at most 63 characters",
                Required,
                "name",
                isAlwaysStored: true,
                scope: KeyScope.Component
            )
            .AddKey(
                "count",
                new EitherSchema(new NumberSchema(0, ComponentSpec.MaxCount), new KeywordSchema([EachNode])),
                WithCount,
                (s, _) => s.OnEachNode ? YamlNodes.From(EachNode) : YamlNodes.From(s.Count),
                "number of instances, 0 to 1000, or `each_node` for [one on each node](#one-on-each-node). They are called `NAME/0`, `NAME/1`, ...",
                "1",
                KeyScope.Component
            )
            .AddStored(
                "count",
                Codecs.Number(0, ComponentSpec.MaxCount),
                s => s.Count,
                (s, count) => s with { Count = count },
                isAlwaysStored: true,
                isHotReloadable: true
            )
            .Add(
                "driver",
                Codecs.Choice<Driver>("process systemd container"),
                s => s.Driver,
                (s, driver) => s with { Driver = driver },
                "how instances are started and supervised: `process`, `systemd` or `container`, [see drivers.md](drivers.md#drivers)",
                "`process`, or `container` with an `image`",
                isAlwaysStored: true
            )
            .AddKey(
                "artifact",
                ContentCodecs.ArtifactSchema,
                (s, _) => s,
                (s, _) => s is { Image: null, Artifact: { } artifact } ? ContentCodecs.Write(artifact) : null,
                "a path relative to the component file: `.tar.gz`, `.tgz`, `.zip`, or a plain file. Or "
                    + "`{ file, format }` with format `tar.gz`, `zip` or `file`. The artifact is copied to each node and "
                    + "unpacked before the first `prepare` step. `sha256` names [content that the cluster "
                    + "has](updates.md#versions-and-rollback)"
            )
            .AddStored(
                "artifact",
                new OptionalCodec<ArtifactRef>(ContentCodecs.Artifact),
                s => s.Artifact,
                (s, artifact) => s with { Artifact = artifact },
                isAlwaysStored: true
            )
            .AddKey(
                "image",
                ContentCodecs.ImageSchema,
                (s, _) => s,
                (s, _) =>
                    s.Image is { } image
                        ? YamlNodes.Map(
                            ("name", YamlNodes.From(image.Name)),
                            ("sha256", YamlNodes.From(s.Artifact?.Sha256 ?? ""))
                        )
                        : null,
                "runs as a [container](drivers.md#containers): `redis:7`, or an archive from `docker save` next to the file, such as `./core.tar`"
            )
            .AddStored(
                "image",
                new OptionalCodec<ImageSpec>(ContentCodecs.Image),
                s => s.Image,
                (s, image) => s with { Image = image },
                isReleased: true
            )
            .AddKey(
                "data",
                ContentCodecs.DataSchema,
                ContentCodecs.WithData,
                ContentCodecs.Data,
                "with `image`: container paths that are stored in the instance's data folder; for a [part](parts.md): "
                    + "named subfolders of the data folder",
                "`/data`"
            )
            .Add(
                "command",
                Codecs.Arguments,
                s => s.Command,
                (s, command) => s with { Command = command },
                "program and arguments, as a list or as one string. In a string, only quotes have a special meaning. "
                    + "`./x` is in the artifact, `/x` is on the machine, and a bare name is searched in the standard "
                    + "directories",
                "the image's command; required without an image",
                isAlwaysStored: true
            )
            .AddKey(
                ContainerSettings.Entrypoint,
                Codecs.Arguments.Schema,
                (s, file) =>
                    file.Find(ContainerSettings.Entrypoint) is { } arguments
                        ? With(s, [KeyValuePair.Create(ContainerSettings.Entrypoint, YamlNodes.Command(arguments))])
                        : s,
                (s, _) =>
                    s.Container.TryGetValue(ContainerSettings.Entrypoint, out var arguments) ? YamlNodes.From(arguments) : null,
                "with `image`: replaces the image's entry point, which gets `command` as its arguments, [see drivers.md](drivers.md#containers)",
                "the image's entry point"
            )
            .AddKey(
                "container",
                new ObjectSchema([
                    .. ContainerSettings.All.Select(setting => new SchemaKey(
                        setting.Name,
                        ContainerSettingsCodec.SchemaOf(setting),
                        setting.Description
                    )),
                ]),
                (s, file) => file.Find("container") is YamlMap settings ? With(s, ContainerSettingsCodec.Read(settings)) : s,
                (s, _) => ContainerSettingsCodec.Write(s.Container).OrNull(),
                "with `image`: additional options for the container engine, [see drivers.md](drivers.md#containers)"
            )
            .Add(
                "prepare",
                new ListCodec<PrepareStep>(PolicyCodecs.Prepare, "a list of commands"),
                s => s.Prepare,
                (s, prepare) => s with { Prepare = prepare },
                "commands that run once for each version on each node, in the unpacked artifact. They do not run again "
                    + "after a rollback. Each is a list, or `{ command, timeout }` (5m)",
                isAlwaysStored: true
            )
            .Add(
                "environment",
                new MapCodec<string>(Codecs.Word, new MapSchema(new StringSchema("a text"), "a map of names to strings")),
                s => s.Environment,
                (s, environment) => s with { Environment = environment },
                "environment variables, in addition to those that [the cluster sets](components.md#variables-of-an-instance)",
                isAlwaysStored: true
            )
            .Add(
                "files",
                new ListCodec<FileSpec>(ContentCodecs.File, "a list of files"),
                s => s.Files,
                (s, files) => s with { Files = files },
                "files that are rendered from templates, and rendered again when their inputs change, [see components.md](components.md#files)",
                isReleased: true
            )
            .Add(
                "bundles",
                new ListCodec<BundleSpec>(BundleCodec.Bundle, "a list of folders or files, each with source and mount"),
                s => s.Bundles,
                (s, bundles) => s with { Bundles = bundles },
                "with `image`: local folders and files that are sent to the nodes and mounted in the container, [see "
                    + "components.md](components.md#bundles)",
                isReleased: true
            )
            .Add(
                "ports",
                PlacementCodecs.Ports,
                s => s.Ports,
                (s, ports) => s with { Ports = ports },
                "port names, each with a number or `auto` to let the cluster assign a number, or with `{ node, "
                    + "internal, public }` for the [private network](network.md#ports)",
                isAlwaysStored: true,
                scope: KeyScope.Component
            )
            .AddKey(
                "checks",
                HealthChecks.Schema,
                (s, file) => file.Find("checks") is { } checks ? s with { Checks = HealthChecks.Read(checks) } : s,
                (s, _) => HealthChecks.Write([.. s.Checks.Where(check => check != RunOnce.Check)], []),
                "health checks, [see components.md](components.md#checks)",
                "healthy while its process is running"
            )
            .AddKey(
                "image_check",
                CheckCodecs.Timing,
                (s, _) => s,
                (_, _) => null,
                "with `image`: adds the image's `HEALTHCHECK` to the checks. Write `{}`, or replace its `every`, `timeout`, "
                    + "`failures` or `startup`",
                "only for a compose service without a `healthcheck`"
            )
            .AddKey(
                "run",
                new KeywordSchema(["always", Once, EachBoot]),
                WithRun,
                (s, _) => WriteRun(s),
                "`always` restarts an instance whenever it exits. With `once` an instance that exits with code 0 is "
                    + "`done`. With `each_boot` it runs again after each boot of its machine, [see "
                    + "components.md](components.md#single-and-scheduled-runs)",
                "`always`"
            )
            .AddStored(
                "checks",
                HealthChecks,
                s => s.Checks,
                (s, checks) => s with { Checks = checks },
                isAlwaysStored: true,
                isHotReloadable: true
            )
            .Add(
                "resources",
                PolicyCodecs.Resources,
                s => s.Resources,
                (s, resources) => s with { Resources = resources },
                "resources that one instance needs: `cpu` in cores (`0.5`) or millicores (`500m`), and `memory` (`256MiB`)",
                "not counted",
                isAlwaysStored: true
            )
            .Add(
                "limits",
                PolicyCodecs.Limits,
                s => s.Limits,
                (s, limits) => s with { Limits = limits },
                "resource limits for one instance: `cpu`, `memory` and `tasks`. Needs `driver: systemd` or an `image`",
                "the driver's default limits",
                isReleased: true
            )
            .Add(
                "constraints",
                new ListCodec<TagConstraint>(PlacementCodecs.Constraint, "a list of constraints on tags"),
                s => s.Constraints,
                (s, constraints) => s with { Constraints = constraints },
                "which nodes are eligible, [see below](#constraints)",
                "all",
                isAlwaysStored: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "spread",
                new StringListCodec(new ListSchema(Codecs.Word.Schema, "a list of failure domains")),
                s => s.Spread,
                (s, spread) => s with { Spread = spread },
                "failure domains to spread instances across, widest first: `datacenter`, `group` or a tag key. Within "
                    + "a domain, instances are always spread over nodes",
                isAlwaysStored: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "home",
                Codecs.Choice<HomePolicy>("wait anywhere move standby"),
                s => s.Home,
                (s, home) => s with { Home = home },
                "what an instance does when its node is dead: `wait` for the node, which has its data, fail over to "
                    + "its [`standby`](standbys.md), or start `anywhere` with an empty folder. `move` is like `wait`, "
                    + "but a drain moves the instance with its data",
                isAlwaysStored: true,
                scope: KeyScope.Component
            )
            .Add(
                "exclusive",
                Codecs.Flag,
                s => s.Exclusive,
                (s, exclusive) => s with { Exclusive = exclusive },
                "never run an instance on two nodes at once, even briefly. With `home: anywhere` or `standby` the "
                    + "instance needs a lease, and is stopped on its old node before it starts elsewhere. Use `false` for a "
                    + "service that keeps no data, such as a web server. Such a service keeps running without a leader",
                isAlwaysStored: true,
                scope: KeyScope.Component
            )
            .Add(
                "restart",
                PolicyCodecs.Restart,
                s => s.Restart,
                (s, restart) => s with { Restart = restart },
                "delays after a crash: `first_delay` (500ms), doubled each time up to `last_delay` (30s). A crash loop "
                    + "is `loop_crashes` (5) crashes within `loop_window` (1m), or two runs in a row that never passed their "
                    + "checks. An instance that fails its checks is restarted too, unless `unhealthy: false`. `retries` is "
                    + "how often a run-once instance is retried after a failure",
                "as stated; `retries`: unlimited, 0 with a `schedule`",
                isAlwaysStored: true,
                isHotReloadable: true
            )
            .Add(
                "stop",
                PolicyCodecs.Stop,
                s => s.Stop,
                (s, stop) => s with { Stop = stop },
                "`signal` (SIGTERM, or the image's stop signal) is sent to all processes of the instance, or to the "
                    + "main process of a container. Processes that still run after `grace` (10s) are killed. No process is "
                    + "killed earlier, even if a start script such as `npm start` exits first",
                AsStated,
                isAlwaysStored: true,
                isHotReloadable: true
            )
            .AddKey(
                "user",
                Codecs.Word.Schema,
                WithUser,
                (s, _) => s.UserAndGroup is { } user ? YamlNodes.From(user) : null,
                "the user to run as, by name or number; for a container also `USER:GROUP`. When this key is added or "
                    + "changed, the user becomes the owner of the data. When the key is removed, the previous owners are "
                    + "restored. A file with a hard link outside the data folder is not changed",
                "the daemon's user, or the image's user"
            )
            .AddStored("user", Codecs.TextOrNone(), s => s.User, (s, user) => s with { User = user }, isAlwaysStored: true)
            .Add(
                "capabilities",
                Codecs.WordList("a list of capabilities"),
                s => s.Capabilities,
                (s, names) => s with { Capabilities = [.. names.Select(Capabilities.Normalize)] },
                "Linux capabilities for a `user` other than root: `[NET_BIND_SERVICE]` for ports below 1024. A container uses `cap_add` instead",
                isReleased: true
            )
            .Add(
                "priority",
                Codecs.Number(0, 100),
                s => s.Priority,
                (s, priority) => s with { Priority = priority },
                "0 to 100; components with a higher priority are placed first",
                isAlwaysStored: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "routes",
                PlacementCodecs.Routes,
                s => s.Routes,
                (s, routes) => s with { Routes = routes },
                "[host names](https.md#routes), each with the name of a port, or `{ port, role: follower }` to read from [replicas](hooks.md#replicas)",
                isAlwaysStored: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "logs",
                PolicyCodecs.Logs,
                s => s.Logs,
                (s, logs) => s with { Logs = logs },
                "output that is kept on the node: `files` (4) of `file_size` (16MiB)",
                AsStated,
                isAlwaysStored: true
            )
            .Add(
                "update",
                new OptionalCodec<UpdatePolicy>(PolicyCodecs.Update),
                s => s.Update,
                (s, update) => s with { Update = update },
                "how a new version replaces the previous one, [see updates.md](updates.md#updates)",
                "one instance at a time; a version that fails is rolled back automatically",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "hooks",
                new MapCodec<HookSpec>(
                    PolicyCodecs.Hook,
                    new ObjectSchema([
                        .. HookNames.All.Select(hook => new SchemaKey(hook.Name, PolicyCodecs.Hook.Schema, hook.Meaning)),
                    ])
                )
                {
                    Released =
                        "freeze thaw export import verify delete follow promote demote position backup check_restore users release anonymize",
                },
                s => s.Hooks,
                (s, hooks) => s with { Hooks = hooks },
                "commands that run during moves, replication and backups of the component's data, [see hooks.md](hooks.md)",
                isReleased: true,
                isHotReloadable: true
            )
            .Add(
                "replicas",
                Codecs.Number(1, ComponentSpec.MaxReplicas),
                s => s.Replicas,
                (s, replicas) => s with { Replicas = replicas },
                "copies of each instance on different nodes, 1 to 5: a primary and followers that can take over, [see hooks.md](hooks.md#replicas)",
                isReleased: true,
                scope: KeyScope.Component
            )
            .Add(
                "traffic",
                Codecs.Text("a file name, such as access.json"),
                s => s.Traffic,
                (s, traffic) => s with { Traffic = traffic },
                "for a proxy: the access log in its data folder, with one JSON line per request, for [`pryvd traffic`](https.md#your-own-proxy)",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "backup",
                Codecs.Flag,
                s => s.Backup,
                (s, backup) => s with { Backup = backup },
                "whether cluster-wide backups include the component's data. `pryvd backup create NAME` always backs it up",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .AddKey(
                Parts,
                Codecs.Word.Schema,
                (s, _) => s,
                (s, _) =>
                    YamlNodes.Map(s.Parts.Select(part => (part.Name, (YamlNode?)SpecYamlWriter.PartToYaml(s, part)))).OrNull(),
                "the programs that make up an instance, if there are several, [see parts.md](parts.md). They run on one "
                    + "node and are moved, backed up and updated together",
                scope: KeyScope.Component
            )
            .AddStored(Parts, new PartListCodec(table), s => s.Parts, (s, parts) => s with { Parts = parts }, isReleased: true)
            .Add(
                "after",
                new MapCodec<PartStage>(
                    Codecs.Choice<PartStage>("running healthy done"),
                    new MapSchema(Codecs.Choice<PartStage>().Schema, "a map of part names to running, healthy or done")
                ),
                s => s.After,
                (s, after) => s with { After = after },
                "the stage that other parts must reach before this one starts: `running`, `healthy`, or `done` with `run: once`. Parts stop in reverse order",
                "all parts start at once",
                isReleased: true,
                scope: KeyScope.Part
            )
            .AddKey(
                "count",
                new NumberSchema(1, SpecLimits.PartCount),
                (s, _) => s,
                (s, _) => s.Count == 1 ? null : YamlNodes.From(s.Count),
                "number of processes of this part in each instance, such as workers that share a queue. The additional "
                    + "processes are called `worker-2`, `worker-3`, ... Containers share the requests. Only the first has the hooks and the fixed ports",
                "1",
                KeyScope.Part
            )
            .Add(
                "network",
                Codecs.Word,
                s => s.Network,
                (s, network) => s with { Network = network },
                "for a container: `node` for the network of the node, `none`, or another part whose network it shares",
                "the network of the instance",
                isReleased: true,
                scope: KeyScope.Part
            )
            // This flag keeps the spec from nodes of 0.10, which would reject such a route.
            .AddStored(
                "routes_to_user_replicas",
                Codecs.Flag,
                s => s.Routes.Any(route => Users.UserReplicaRules.IsRouteToReplicas(s, route)),
                (s, _) => s,
                isHotReloadable: true
            )
            .AddStored(
                "folders",
                new MapCodec<string>(Codecs.Word, Codecs.Word.Schema),
                s => s.Folders,
                (s, folders) => s with { Folders = folders },
                isReleased: true
            )
            .AddStored(
                "container",
                new MapCodec<IReadOnlyList<string>>(Codecs.Arguments, Codecs.Word.Schema)
                {
                    Released = ReleasedContainerSettings,
                },
                s => s.Container,
                (s, container) => s with { Container = container },
                isReleased: true
            )
            .Add(
                "names",
                Codecs.WordList("a list of words"),
                s => s.Names,
                (s, names) => s with { Names = names },
                "for a container: additional host names under which other parts reach it",
                "only its own name",
                isReleased: true,
                scope: KeyScope.Part
            )
            .AddStored(
                EachNode,
                Codecs.Flag,
                s => s.OnEachNode,
                (s, isOnEach) => s with { OnEachNode = isOnEach },
                isReleased: true,
                isHotReloadable: true
            )
            .Add(
                "schedule",
                new OptionalCodec<ScheduleSpec>(PolicyCodecs.Schedule),
                s => s.Schedule,
                (s, schedule) => s with { Schedule = schedule },
                "when the component runs, in cron syntax: `\"0 3 * * *\"`, or "
                    + "`{ at: \"0 3 * * *\", zone: Europe/Paris }`, [see services.md](services.md#scheduled-services)",
                "the component runs continuously",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .AddKey(
                "standby",
                Codecs.StandbyInterval.Schema,
                ReadStandby,
                (s, other) => Codecs.StandbyInterval.Write(s.StandbyMs, other.StandbyMs),
                "how often the instance's data is copied to a standby on another node: `continuous`, which implies "
                    + "`home: standby`, an interval such as `1m`, or `none`, [see standbys.md](standbys.md)",
                "the setting `pryvd.standby`; `1m` with `home: standby`",
                KeyScope.Component
            )
            .AddStored(
                "standby",
                Codecs.StandbyInterval,
                s => s.StandbyMs,
                (s, ms) => s with { StandbyMs = ms },
                isReleased: true,
                isHotReloadable: true
            )
            .Add(
                "standby_after",
                Codecs.OptionalTime,
                s => s.StandbyAfterMs,
                (s, ms) => s with { StandbyAfterMs = ms },
                "how long the instance's node must be unresponsive before `home: standby` fails over, such as `30s`",
                "the setting `pryvd.standby.after`",
                isHotReloadable: true,
                scope: KeyScope.Component,
                isReleased: true
            )
            .Add(
                "standby_max_loss",
                Codecs.OptionalTime,
                s => s.StandbyMaxLossMs,
                (s, ms) => s with { StandbyMaxLossMs = ms },
                "how far behind the standby may be and still take over automatically; `0s` refuses any loss",
                "`0s` for a continuous standby; otherwise an hour, or three standby intervals",
                isHotReloadable: true,
                scope: KeyScope.Component,
                isReleased: true
            )
            .Add(
                "gate",
                Codecs.Flag,
                s => s.UsesGate,
                (s, usesGate) => s with { UsesGate = usesGate },
                "whether packets wait for a continuous standby in place of calls, [see standbys.md](standbys.md#what-is-safe)",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "unit",
                new MapCodec<IReadOnlyList<string>>(
                    Codecs.Strings,
                    new MapSchema(Codecs.Strings.Schema, "a map of setting names to strings, such as ProtectSystem: strict")
                ),
                s => s.Unit,
                (s, unit) => s with { Unit = unit },
                "with `driver: systemd`: additional settings for its unit, under systemd's own names, [see drivers.md](drivers.md#settings-of-units)",
                scope: KeyScope.Component,
                isReleased: true
            )
            .AddStored(
                EachBoot,
                Codecs.Flag,
                s => s.EachBoot,
                (s, isEach) => s with { EachBoot = isEach },
                isHotReloadable: true,
                isReleased: true
            )
            .Add(
                "networks",
                Codecs.WordList("a list of names"),
                s => s.Networks,
                (s, names) => s with { Networks = names },
                "names of shared networks. Containers of components that list the same network find each other by "
                    + "their short names, [see network.md](network.md#names)",
                isHotReloadable: true,
                isReleased: true
            )
            .Add(
                "address",
                Codecs.Word,
                s => s.Address,
                (s, address) => s with { Address = address },
                "for a container: its address in the network of the instance, with the prefix length, such as "
                    + "`172.20.0.5/24`. All addresses must be in the same network",
                "assigned automatically, and stable",
                scope: KeyScope.Part,
                isReleased: true
            )
            .Add(
                "mtu",
                Codecs.Number(SpecLimits.MinMtu, SpecLimits.MaxMtu),
                s => s.Mtu,
                (s, mtu) => s with { Mtu = mtu },
                "for a container: the MTU of the network of the instance. The lowest value of all parts applies, unless the "
                    + "node's is lower. A change takes effect when all containers of the instance have stopped",
                "that of the node",
                scope: KeyScope.Part,
                isReleased: true
            )
            .Add(
                "stays_in",
                Codecs.Text("datacenter, group or a tag key"),
                s => s.StaysIn,
                (s, key) => s with { StaysIn = key },
                "restricts an instance and its data to one `datacenter`, one `group` or one value of a tag key, [see data.md](data.md#data-residency)",
                "no restriction",
                isHotReloadable: true,
                scope: KeyScope.Component,
                isReleased: true
            )
            .Add(
                "preferred_node",
                Codecs.Text("the name of a node"),
                s => s.PreferredNode,
                (s, node) => s with { PreferredNode = node },
                "the node on which the project starts, and to which `pryvd node rebalance` and the maintenance window return it",
                "none",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Component
            )
            .Add(
                "update_order",
                Codecs.Choice<UpdateOrder>("default stop_first start_first"),
                s => s.UpdateOrder,
                (s, order) => s with { UpdateOrder = order },
                "with `start_first`, the new version starts while the old one still runs, and gets the requests when "
                    + "it is healthy, [see updates.md](updates.md#updates-without-a-gap). With `stop_first`, the old process "
                    + "stops first",
                "`stop_first`",
                isHotReloadable: true,
                isReleased: true
            )
            .Add(
                "clone",
                new OptionalCodec<CloneSpec>(CloneCodec.Clone),
                s => s.Cloned,
                (s, clone) => s with { Cloned = clone },
                "set by `pryvd component clone`; the file of a clone must keep it, [see data.md](data.md#clones)",
                "not a clone",
                scope: KeyScope.Component,
                isReleased: true
            )
            .Add(
                "nodes",
                Codecs.Number(1, ComponentSpec.MaxCount),
                s => s.Nodes,
                (s, nodes) => s with { Nodes = nodes },
                "for a container without `data`: the number of nodes that run it, [see services.md](services.md#services-on-several-nodes)",
                isHotReloadable: true,
                scope: KeyScope.Part,
                isReleased: true
            )
            .Add(
                "disposable_volumes",
                Codecs.Flag,
                s => s.HasDisposableVolumes,
                (s, isDisposable) => s with { HasDisposableVolumes = isDisposable },
                "allows `nodes` for an image that declares a volume. Each node has its own files there, which can be lost at any time",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Part
            )
            .Add(
                "auto_update",
                Codecs.Flag,
                s => s.UpdatesAutomatically,
                (s, isAutomatic) => s with { UpdatesAutomatically = isAutomatic },
                "for a container: the maintenance window deploys the newer image of its tag",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Process
            )
            .AddStored(
                "owner",
                Codecs.Word,
                s => s.Owner,
                (s, owner) => s with { Owner = owner },
                isHotReloadable: true,
                isReleased: true
            )
            .AddKey(
                "replicas",
                new NumberSchema(1, ComponentSpec.MaxReplicas),
                (s, _) => s,
                (s, _) => s.IsReplicated ? YamlNodes.From(s.Replicas) : null,
                "for PostgreSQL: the number of nodes that have the database, [see postgres.md](postgres.md)",
                "1",
                KeyScope.Part
            )
            .AddKey(
                "schedule",
                PolicyCodecs.Schedule.Schema,
                (s, _) => s,
                (s, _) => s.Schedule is { } schedule ? PolicyCodecs.Schedule.Write(schedule) : null,
                "when this part runs, while the others keep running, [see services.md](services.md#scheduled-services)",
                "the part runs with its instance",
                KeyScope.Part
            )
            .Add(
                "without_follower",
                Codecs.Choice<WithoutFollower>("continue refuse"),
                s => s.WithoutFollower,
                (s, choice) => s with { WithoutFollower = choice },
                "with `replicas`: whether a primary without a working follower should `continue` alone or `refuse` to commit",
                isHotReloadable: true,
                scope: KeyScope.Part,
                isReleased: true
            )
            .Add(
                "archive",
                Codecs.Flag,
                s => s.Archives,
                (s, archives) => s with { Archives = archives },
                "for PostgreSQL without replicas: whether its WAL goes to the backup repository, so that any second can be "
                    + "restored, [see postgres.md](postgres.md#without-replicas)",
                isHotReloadable: true,
                scope: KeyScope.Part,
                isReleased: true
            )
            .Add(
                "cache",
                Codecs.Flag,
                s => s.IsCache,
                (s, isCache) => s with { IsCache = isCache },
                "in a compose project with a replicated database: whether this service may start with empty volumes on another "
                    + "node, [see postgres.md](postgres.md#the-other-services)",
                isHotReloadable: true,
                scope: KeyScope.Part,
                isReleased: true
            )
            .AddStored(
                "postgres_major",
                Codecs.Number(0, byte.MaxValue),
                s => s.PostgresMajor,
                (s, major) => s with { PostgresMajor = major },
                isHotReloadable: true,
                isReleased: true
            )
            .AddStored(
                "separate",
                new ListCodec<ComponentSpec>(table, ""),
                s => s.Separate,
                (s, separate) => s with { Separate = separate },
                isHotReloadable: true,
                isReleased: true
            )
            .Add(
                "allow_from",
                Codecs.WordList("a list of namespaces and projects"),
                s => s.AllowFrom,
                (s, names) => s with { AllowFrom = names },
                "other namespaces that may connect, such as `[staging, pr-*]`, and other projects, such as `project/blog`, "
                    + "[see network.md](network.md#who-reaches-a-service)",
                isHotReloadable: true,
                isReleased: true
            )
            .Add(
                "isolated",
                Codecs.Flag,
                s => s.IsIsolated,
                (s, isIsolated) => s with { IsIsolated = isIsolated },
                "for a container: whether other containers need one of its `networks` to connect, as in compose, "
                    + "[see network.md](network.md#who-reaches-a-service)",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Part
            )
            .Add(
                "internal_networks",
                Codecs.WordList("a list of names"),
                s => s.InternalNetworks,
                (s, names) => s with { InternalNetworks = names },
                "those of its `networks` that do not lead to the outside, [see network.md](network.md#who-reaches-a-service)",
                isReleased: true,
                isHotReloadable: true,
                scope: KeyScope.Part
            )
            .Add(
                LifecycleCommand.PostStart,
                new ListCodec<LifecycleCommand>(PolicyCodecs.Lifecycle, "a list of commands"),
                s => s.PostStart,
                (s, commands) => s with { PostStart = commands },
                "for a container: commands that run in it after each start. Each is a list, or `{ command, user, environment }`",
                isHotReloadable: true
            )
            .Add(
                LifecycleCommand.PreStop,
                new ListCodec<LifecycleCommand>(PolicyCodecs.Lifecycle, "a list of commands"),
                s => s.PreStop,
                (s, commands) => s with { PreStop = commands },
                "likewise, before the container gets its stop signal",
                isHotReloadable: true
            );
    }

    /// <summary>
    /// Reads the 'run' key, which says whether the component runs continuously, once, or once after each boot. A component with a
    /// schedule runs once by default.
    /// </summary>
    private static ComponentSpec WithRun(ComponentSpec spec, YamlMap file) =>
        file.Text("run", file.Find("schedule") is null ? "" : Once) switch
        {
            Once => spec with { Checks = [.. spec.Checks, RunOnce.Check] },
            EachBoot => spec with { Checks = [.. spec.Checks, RunOnce.Check], EachBoot = true },
            _ => spec,
        };

    private static YamlNode? WriteRun(ComponentSpec spec)
    {
        if (spec.EachBoot)
        {
            return YamlNodes.From(EachBoot);
        }

        return spec.Schedule is null && spec.Checks.Contains(RunOnce.Check) ? YamlNodes.From(Once) : null;
    }

    private static ComponentSpec WithCount(ComponentSpec spec, YamlMap file) =>
        file.Find("count") switch
        {
            YamlText { Value: EachNode } => spec with { Count = 0, OnEachNode = true },
            YamlText count when NumberSchema.Read(count.Value) is { } number => spec with { Count = number },
            _ => spec,
        };

    /// <summary>Reads the 'user' key. Only a container may specify a group, as USER:GROUP.</summary>
    private static ComponentSpec WithUser(ComponentSpec spec, YamlMap file)
    {
        var user = file.Find("user") is YamlText text ? text.Value : null;
        return spec.Image is { } image && user?.Split(':', 2) is [var name, var group]
            ? spec with
            {
                User = name,
                Image = image with { Group = group },
            }
            : spec with
            {
                User = user,
            };
    }

    private static ComponentSpec With(ComponentSpec spec, IEnumerable<KeyValuePair<string, IReadOnlyList<string>>> settings) =>
        spec with
        {
            Container = new SortedDictionary<string, IReadOnlyList<string>>(
                spec.Container.Concat(settings).ToDictionary(),
                StringComparer.Ordinal
            ),
        };
}
