using Pryvd.Model.Components;

namespace Pryvd.Model.Fields;

/// <summary>
/// The table of a component: each row says how a field is written in a file, what it means, how it is stored, since when nodes know it, and whether a change of it
/// restarts instances. Files, the JSON Schema, the manual, the cluster's state and the check for older nodes all follow from it. <see cref="SpecRules"/> has the finer rules.
/// A new row comes last, because fields are stored in this order.
/// </summary>
internal static class SpecFields
{
    /// <summary>In place of a number of instances.</summary>
    public const string EachNode = "each_node";

    private const string Required = Field<ComponentSpec>.Required;
    private const string AsStated = "as stated";
    private const string Once = "once";
    private const string EachBoot = "each_boot";
    private const string Parts = "parts";

    private const string ContainerSettingsOfFourth =
        "read_only_data shares tty stdin_open domainname dns_search dns_opt cpuset cpu_shares memswap_limit "
        + "mem_swappiness oom_score_adj device_cgroup_rules runtime cgroup_parent cgroup userns_mode uts storage_opt";

    /// <summary>Until 0.6: as many as nodes of 0.3 take.</summary>
    private const int FormerVariables = 256;

    private static readonly string[] OneContent = ["artifact", "image"];

    private static readonly ListForm<CheckSpec> HealthChecks = new(Checks.Check, "a list of checks");

    private static readonly ComponentSpec Empty = new() { Name = "", Count = 1, Command = [] };

    public static readonly RecordForm<ComponentSpec> Table = Make();

    private static readonly ObjectShape Part = new([.. Keys(KeyOf.Part).Select(field => field.Key!)], [], OneContent) { AnyOf = ["command", "image"] };

    /// <summary>What a document may say.</summary>
    public static readonly ObjectShape Document = new([.. Keys(KeyOf.Component).Select(field => field.Key!.Name == Parts ? field.Key with { Shape = new MapShape(Part, "names with programs") } : field.Key)], [], OneContent)
    {
        AnyOf = ["command", "image", Parts],
    };

    /// <summary>What says how a program runs. A component with parts says it in each of them.</summary>
    public static readonly IReadOnlyList<string> OfPrograms = [.. Table.Fields.Where(field => field is { Of: KeyOf.Program, Key: not null }).Select(field => field.Key!.Name).Where(name => name != "resources")];

    /// <summary>The fields that a component, or a part, has in files.</summary>
    public static IEnumerable<Field<ComponentSpec>> Keys(KeyOf kind) => Table.Fields.Where(field => field.Key is not null && (field.Of == KeyOf.Program || field.Of == kind));

    /// <summary>What holds of a component whose file does not say it.</summary>
    public static ComponentSpec Standard(bool isImage, bool isAtSetTimes) => Empty with
    {
        Driver = isImage ? Driver.Container : Driver.Process,
        Restart = RestartPolicy.Default with { Retries = isAtSetTimes ? 0 : null },
    };

    /// <summary>The spec without all that is changed around what runs.</summary>
    public static ComponentSpec OfRun(ComponentSpec spec) => Table.Fields.Where(field => field.IsAround).Aggregate(spec, (rest, field) => field.Reset(rest));

    private static RecordForm<ComponentSpec> Make()
    {
        var table = new RecordForm<ComponentSpec>(Empty);
        return table
            .Add("component", Forms.Word, s => s.Name, (s, name) => s with { Name = name }, "its name: letters, digits and `._-`, at most 63", Required, "name", always: 1, of: KeyOf.Component)
            .AddKey(
                "count",
                new EitherShape(new NumberShape(0, ComponentSpec.MaxCount), new WordShape([EachNode])),
                WithCount,
                (s, _) => s.OnEachNode ? Nodes.Of(EachNode) : Nodes.Of(s.Count),
                "number of instances, 0 to 1000, or `each_node` for [one on each node](#one-on-each-node). They are called `NAME/0`, `NAME/1`, ...",
                "1",
                KeyOf.Component)
            .AddStored("count", Forms.Number(0, ComponentSpec.MaxCount), s => s.Count, (s, count) => s with { Count = count }, always: 1, isAround: true)
            .Add(
                "driver",
                Forms.Choice<Driver>("process systemd", "container"),
                s => s.Driver,
                (s, driver) => s with { Driver = driver },
                "how instances are started and watched: `process`, `systemd` or `container`, [see below](#drivers)",
                "`process`, or `container` with an `image`",
                always: 1)
            .AddKey(
                "artifact",
                Contents.ArtifactShape,
                (s, _) => s,
                (s, _) => s is { Image: null, Artifact: { } artifact } ? Contents.Write(artifact) : null,
                "a path beside the file: `.tar.gz`, `.tgz`, `.zip`, or a plain file. Or `{ file, format }` with format `tar.gz`, `zip` or `file`. It is brought to each node and unpacked before the first step. `sha256` names [content that the cluster has](daily.md#from-day-to-day)")
            .AddStored("artifact", new OptionalForm<ArtifactRef>(Contents.Artifact), s => s.Artifact, (s, artifact) => s with { Artifact = artifact }, always: 1)
            .AddKey(
                "image",
                Contents.ImageShape,
                (s, _) => s,
                (s, _) => s.Image is { } image ? Nodes.Map(("name", Nodes.Of(image.Name)), ("sha256", Nodes.Of(s.Artifact?.Sha256 ?? ""))) : null,
                "runs as a [container](#containers): `redis:7`, or `./core.tar` beside the file, which `docker save` wrote")
            .AddStored("image", new OptionalForm<ImageSpec>(Contents.Image), s => s.Image, (s, image) => s with { Image = image }, since: 2)
            .AddKey("data", Contents.DataShape, Contents.WithData, Contents.Data, "with `image`: paths in the container that are kept in the instance's home; of a [part](#parts): its folders there, by name", "`/data`")
            .Add("command", Forms.Arguments, s => s.Command, (s, command) => s with { Command = command }, "program and arguments, as a list or as one text, in which only quotes mean something. `./x` is in the artifact, `/x` on the machine; a bare name is searched in the usual places", "the image's own; required without one", always: 1)
            .AddKey(
                ContainerSettings.Entrypoint,
                Forms.Arguments.Shape,
                (s, file) => file.Find(ContainerSettings.Entrypoint) is { } words ? With(s, [KeyValuePair.Create(ContainerSettings.Entrypoint, Nodes.Command(words))]) : s,
                (s, _) => s.Container.TryGetValue(ContainerSettings.Entrypoint, out var words) ? Nodes.Of(words) : null,
                "of an image: takes the place of its entry point, which gets `command` as its arguments, [see below](#containers)",
                "the image's own")
            .AddKey(
                "container",
                new ObjectShape([.. ContainerSettings.All.Select(setting => new Key(setting.Name, Settings.ShapeOf(setting), setting.Meaning))]),
                (s, file) => file.Find("container") is YamlMap given ? With(s, Settings.Read(given)) : s,
                (s, _) => Settings.Write(s.Container).OrNull(),
                "of an image: what a container gets of its engine beside the usual, [see below](#containers)")
            .Add(
                "prepare",
                new ListForm<PrepareStep>(Policies.Prepare, "a list of commands"),
                s => s.Prepare,
                (s, prepare) => s with { Prepare = prepare },
                "commands that run once for each version on each node, in the unpacked artifact, and not again when the version before comes back. Each is a list, or `{ command, timeout }` (5m)",
                always: 1)
            .Add(
                "environment",
                new WidenedForm<IReadOnlyDictionary<string, string>>(new MapForm<string>(Forms.Word, new MapShape(new TextShape("a text"), "names with texts")), all => all.EnumerateObject().Count() <= FormerVariables),
                s => s.Environment,
                (s, environment) => s with { Environment = environment },
                "variables, beside those that [the cluster gives](#variables-of-an-instance)",
                always: 1)
            .Add("files", new ListForm<FileSpec>(Contents.File, "a list of files"), s => s.Files, (s, files) => s with { Files = files }, "files that are made from templates, and made anew when something in them changes, [see below](#files)", since: 2)
            .Add("ports", Placement.Ports, s => s.Ports, (s, ports) => s with { Ports = ports }, "names, each with a number or `auto` for one that the cluster gives", always: 1, of: KeyOf.Component)
            .AddKey(
                "checks",
                HealthChecks.Shape,
                (s, file) => file.Find("checks") is { } checks ? s with { Checks = HealthChecks.Read(checks) } : s,
                (s, _) => HealthChecks.Write([.. s.Checks.Where(check => check != RunOnce.Check)], []),
                "how its health is found out, [see below](#checks)",
                "healthy while its process lives")
            .AddKey(
                "run",
                new WordShape(["always", Once, EachBoot]),
                WithRun,
                (s, _) => s.EachBoot ? Nodes.Of(EachBoot) : s.Schedule is null && s.Checks.Contains(RunOnce.Check) ? Nodes.Of(Once) : null,
                "`always` restarts whatever ends. With `once` an instance that ends with exit code 0 is `done`. With `each_boot` it runs again after each start of its machine, [see below](#components-that-run-once)",
                "`always`")
            .AddStored("checks", HealthChecks, s => s.Checks, (s, checks) => s with { Checks = checks }, always: 1, isAround: true)
            .Add("resources", Policies.Resources, s => s.Resources, (s, resources) => s with { Resources = resources }, "what one instance needs: `cpu` in cores (`0.5`) or thousandths (`500m`), and `memory` (`256MiB`)", "not counted", always: 1)
            .Add("limits", Policies.Limits, s => s.Limits, (s, limits) => s with { Limits = limits }, "what one instance may take at most: `cpu`, `memory` and `tasks`. Needs `driver: systemd` or an `image`", "the driver's own", since: 1)
            .Add("constraints", new ListForm<TagConstraint>(Placement.Constraint, "a list of demands on tags"), s => s.Constraints, (s, constraints) => s with { Constraints = constraints }, "which nodes are suitable, [see below](#constraints)", "all", always: 1, isAround: true, of: KeyOf.Component)
            .Add(
                "spread",
                new TextsForm(new ListShape(Forms.Word.Shape, "a list of failure domains")),
                s => s.Spread,
                (s, spread) => s with { Spread = spread },
                "failure domains over which instances are spread, the widest first: `datacenter`, `group` or the key of a tag. Nodes always come last",
                always: 1,
                isAround: true,
                of: KeyOf.Component)
            .Add(
                "home",
                Forms.Choice<HomePolicy>("wait anywhere", "move", fourth: "standby"),
                s => s.Home,
                (s, home) => s with { Home = home },
                "when its node is dead: `wait` for the node, which has its data, go on at its [`standby`](data.md#standbys), or start `anywhere` with an empty folder. `move` waits as well, and leaves a node that is drained together with its data",
                always: 1,
                of: KeyOf.Component)
            .Add(
                "exclusive",
                Forms.Flag,
                s => s.Exclusive,
                (s, exclusive) => s with { Exclusive = exclusive },
                "never run an instance twice, not even for a moment. With `home: anywhere` or `standby` it is held on a lease, and stopped on its old node before it starts elsewhere. Say `false` for what keeps no data, such as a web server: it then runs on without a leader",
                always: 1,
                of: KeyOf.Component)
            .Add(
                "restart",
                Policies.Restart,
                s => s.Restart,
                (s, restart) => s with { Restart = restart },
                "pauses after a crash: `first_delay` (500ms), doubled each time up to `last_delay` (30s). `loop_crashes` (5) within `loop_window` (1m) are a crash loop, and so are two runs in a row that never passed their checks. An instance that fails its checks is restarted too, unless `unhealthy: false`. `retries` is how often something that runs once is started again after a failure",
                "as stated; `retries`: without end, 0 with a `schedule`",
                always: 1,
                isAround: true)
            .Add("stop", Policies.Stop, s => s.Stop, (s, stop) => s with { Stop = stop }, "`signal` (SIGTERM, or the one that the image names) goes to all processes of the instance, in a container to the main one. What still runs after `grace` (10s) is killed, and nothing before that: a start script such as `npm start` may end first", AsStated, always: 1, isAround: true)
            .AddKey("user", Forms.Word.Shape, WithUser, (s, _) => s.UserAndGroup is { } user ? Nodes.Of(user) : null, "the user that runs it, by name or number; of a container also `USER:GROUP`. The data follows when it is added or changed, and goes back to its former owners when it is taken away; a file that also has a name outside the data folder stays as it is", "the daemon's, or the image's")
            .AddStored("user", Forms.TextOrNone(), s => s.User, (s, user) => s with { User = user }, always: 1)
            .Add("capabilities", Forms.Words("a list of capabilities"), s => s.Capabilities, (s, names) => s with { Capabilities = [.. names.Select(Capabilities.Name)] }, "what it may do although its `user` is not root: `[NET_BIND_SERVICE]` for ports below 1024. A container has `cap_add` for it", since: 3)
            .Add("priority", Forms.Number(0, 100), s => s.Priority, (s, priority) => s with { Priority = priority }, "0 to 100; higher ones are placed first", always: 1, isAround: true, of: KeyOf.Component)
            .Add(
                "routes",
                Placement.Routes,
                s => s.Routes,
                (s, routes) => s with { Routes = routes },
                "[host names](#routes), each with the name of a port, or `{ port, role: follower }` to read from [replicas](data.md#replicas)",
                always: 1,
                isAround: true,
                of: KeyOf.Component)
            .Add("logs", Policies.Logs, s => s.Logs, (s, logs) => s with { Logs = logs }, "output that is kept on the node: `files` (4) of `file_size` (16MiB)", AsStated, always: 1)
            .Add("update", new OptionalForm<UpdatePolicy>(Policies.Update), s => s.Update, (s, update) => s with { Update = update }, "how a new version takes the place of the one before, [see daily.md](daily.md#updates)", "one instance at a time; a version that fails goes back by itself", since: 2, isAround: true, of: KeyOf.Component)
            .Add(
                "hooks",
                new MapForm<HookSpec>(Policies.Hook, new ObjectShape([.. HookNames.All.Select(hook => new Key(hook.Name, Policies.Hook.Shape, hook.Meaning))]))
                {
                    Known = new KnownWords("", "freeze thaw export import verify delete follow promote demote position backup check_restore", "users", "release"),
                },
                s => s.Hooks,
                (s, hooks) => s with { Hooks = hooks },
                "commands by which the component takes part in moves, replicas and backups of its data, [see data.md](data.md#hooks)",
                since: 2,
                isAround: true)
            .Add("replicas", Forms.Number(1, ComponentSpec.MaxReplicas), s => s.Replicas, (s, replicas) => s with { Replicas = replicas }, "copies of each instance on different nodes, 1 to 5: a primary and followers that can take its place, [see data.md](data.md#replicas)", since: 2, of: KeyOf.Component)
            .Add("traffic", Forms.Text("a file name, such as access.json"), s => s.Traffic, (s, traffic) => s with { Traffic = traffic }, "of a proxy: the file in its data folder with a JSON line for each request, for [`pryvd traffic`](https.md#traffic-of-proxies)", since: 2, isAround: true, of: KeyOf.Component)
            .Add("backup", Forms.Flag, s => s.Backup, (s, backup) => s with { Backup = backup }, "whether a backup of everything has its data. `pryvd backup create NAME` saves it in any case", since: 2, isAround: true, of: KeyOf.Component)
            .AddKey(
                Parts,
                Forms.Word.Shape,
                (s, _) => s,
                (s, _) => Nodes.Map(s.Parts.Select(part => (part.Name, (YamlNode?)SpecWords.OfPart(s, part)))).OrNull(),
                "the programs that make up an instance, where they are several, [see below](#parts). They run on one node and are moved, saved and updated together",
                of: KeyOf.Component)
            .AddStored(Parts, new ListForm<ComponentSpec>(table, ""), s => s.Parts, (s, parts) => s with { Parts = parts }, since: 3)
            .Add(
                "after",
                new MapForm<PartStage>(Forms.Choice<PartStage>(third: "running healthy done"), new MapShape(Forms.Choice<PartStage>().Shape, "names of parts with running, healthy or done")),
                s => s.After,
                (s, after) => s with { After = after },
                "parts that must be so far before this one starts: `running`, `healthy`, or `done` with `run: once`. Parts stop in the other order",
                "all start at once",
                since: 3,
                of: KeyOf.Part)
            .AddKey(
                "count",
                new NumberShape(1, SpecLimits.PartCount),
                (s, _) => s,
                (s, _) => s.Count == 1 ? null : Nodes.Of(s.Count),
                "programs of this part in each instance, such as workers that share what is to be done. The others are called `worker-2`, `worker-3`, ... Only the first has the ports and hooks of the part",
                "1",
                KeyOf.Part)
            .Add("network", Forms.Word, s => s.Network, (s, network) => s with { Network = network }, "of a container: `node` for the network of the node, `none`, or another part whose network it uses", "the network of the instance", since: 3, of: KeyOf.Part)
            .AddStored("folders", new MapForm<string>(new WidenedForm<string>(Forms.Word, name => !name.GetString()!.Contains('/', StringComparison.Ordinal)), Forms.Word.Shape), s => s.Folders, (s, folders) => s with { Folders = folders }, since: 3)
            .AddStored(
                "container",
                new WidenedForm<IReadOnlyDictionary<string, IReadOnlyList<string>>>(new MapForm<IReadOnlyList<string>>(Forms.Arguments, Forms.Word.Shape)
                {
                    Known = new KnownWords("", "", "entrypoint working_dir hostname extra_hosts dns machine tmpfs shm_size ulimits sysctls devices gpus cap_add cap_drop group_add security_opt privileged read_only init ipc pid labels", ContainerSettingsOfFourth),
                }, ContainerSettings.AreFormer),
                s => s.Container,
                (s, container) => s with { Container = container },
                since: 3)
            .Add("names", Forms.Words("a list of words"), s => s.Names, (s, names) => s with { Names = names }, "of a container: other names under which the parts find it", "its own name alone", since: 3, of: KeyOf.Part)
            .AddStored(EachNode, Forms.Flag, s => s.OnEachNode, (s, isOnEach) => s with { OnEachNode = isOnEach }, since: 3, isAround: true)
            .Add(
                "schedule",
                new OptionalForm<ScheduleSpec>(Policies.Schedule),
                s => s.Schedule,
                (s, schedule) => s with { Schedule = schedule },
                "the times at which it runs, as cron writes them: `\"0 3 * * *\"`, or `{ at: \"0 3 * * *\", zone: Europe/Paris }`, [see below](#components-that-run-at-set-times)",
                "it runs all the time",
                since: 3,
                isAround: true,
                of: KeyOf.Component)
            .Add(
                "standby",
                Forms.TimeOrNone,
                s => s.StandbyMs,
                (s, ms) => s with { StandbyMs = ms },
                "how often a whole copy of its data is brought to another node, such as `1m`, or `none`, [see data.md](data.md#standbys)",
                "the setting `pryvd.standby`; `1m` with `home: standby`",
                isAround: true,
                of: KeyOf.Component,
                since: 4)
            .Add(
                "unit",
                new MapForm<IReadOnlyList<string>>(Forms.Texts, new MapShape(Forms.Texts.Shape, "names of settings with texts, such as ProtectSystem: strict")),
                s => s.Unit,
                (s, unit) => s with { Unit = unit },
                "with `driver: systemd`: what its unit gets beside the usual, under systemd's own names, [see below](#settings-of-units)",
                of: KeyOf.Component,
                since: 4)
            .AddStored(EachBoot, Forms.Flag, s => s.EachBoot, (s, isEach) => s with { EachBoot = isEach }, isAround: true, since: 4)
            .Add(
                "address",
                Forms.Word,
                s => s.Address,
                (s, address) => s with { Address = address },
                "of a container: its address in the network of the instance, with the length of that network's prefix, such as `172.20.0.5/24`. All addresses that are given are in one range",
                "one that stays the same",
                of: KeyOf.Part,
                since: 4)
            .Add(
                "stays_in",
                Forms.Text("datacenter, group or the key of a tag"),
                s => s.StaysIn,
                (s, place) => s with { StaysIn = place },
                "what an instance never leaves with its data: `datacenter`, `group` or the key of a tag, [see data.md](data.md#data-that-stays-in-its-place)",
                "it may go to any node",
                isAround: true,
                of: KeyOf.Component,
                since: 4);
    }

    /// <summary>What runs at set times runs once each time.</summary>
    private static ComponentSpec WithRun(ComponentSpec spec, YamlMap file) => file.Text("run", file.Find("schedule") is null ? "" : Once) switch
    {
        Once => spec with { Checks = [.. spec.Checks, RunOnce.Check] },
        EachBoot => spec with { Checks = [.. spec.Checks, RunOnce.Check], EachBoot = true },
        _ => spec,
    };

    private static ComponentSpec WithCount(ComponentSpec spec, YamlMap file) => file.Find("count") switch
    {
        YamlText { Value: EachNode } => spec with { Count = 0, OnEachNode = true },
        YamlText count when NumberShape.TryRead(count.Value, out var number) => spec with { Count = (int)number },
        _ => spec,
    };

    /// <summary>Only a container can have another group than its user has.</summary>
    private static ComponentSpec WithUser(ComponentSpec spec, YamlMap file)
    {
        var user = file.Find("user") is YamlText text ? text.Value : null;
        return spec.Image is { } image && user?.Split(':', 2) is [var name, var group]
            ? spec with { User = name, Image = image with { Group = group } }
            : spec with { User = user };
    }

    private static ComponentSpec With(ComponentSpec spec, IEnumerable<KeyValuePair<string, IReadOnlyList<string>>> settings) =>
        spec with { Container = new SortedDictionary<string, IReadOnlyList<string>>(spec.Container.Concat(settings).ToDictionary(), StringComparer.Ordinal) };
}
