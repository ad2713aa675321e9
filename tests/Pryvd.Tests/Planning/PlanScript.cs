using System.Globalization;
using Pryvd.Api;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>The commands of a scripted scenario.</summary>
internal sealed class PlanScript
{
    private readonly PlanWorld _world = new();

    public IEnumerable<string> Run(string line)
    {
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var options = words.Skip(2).Select(word => word.Split('=', 2)).DistinctBy(pair => pair[0], StringComparer.Ordinal).ToDictionary(pair => pair[0], pair => pair.Length > 1 ? pair[1] : "", StringComparer.Ordinal);
        switch (words[0])
        {
            case "node": return Node(words[1], options);
            case "component": return Component(words[1], options);
            case "set": return Did(() => _world.Set(words[1], Number(words[2])));
            case "state": return Did(() => _world.SetState(words[1], Enum.Parse<NodeState>(words[2], ignoreCase: true)));
            case "cordon": return Did(() => _world.Cordon(words[1], true));
            case "restore": return Did(() => _world.Cordon(words[1], false));
            case "pause": return Did(() => _world.SetUpdate(words[1], update => update with { IsPaused = true }));
            case "resume": return Did(() => _world.SetUpdate(words[1], update => update with { IsPaused = false }));
            case "restart": return Did(() => _world.RestartInTurn(words[1]));
            case "promote": return Did(() => _world.SetUpdate(words[1], update => update with { Stage = UpdateStage.Promoted }));
            case "home": return Did(() => _world.AddHome(words[1], Id(words[2])));
            case "users": return Did(() => _world.SetUsers(Id(words[1]), Number(words[2])));
            case "silent": return Did(() => _world.Reporting.Remove(words[1]));
            case "status": return Did(() => _world.SetStatus(Id(words[1]), Enum.Parse<InstanceState>(words[2], ignoreCase: true), string.Join(' ', words.Skip(3))));
            case "position": return Did(() => _world.Positions[Id(words[1])] = Number(words[2]));
            case "obey": return Did(_world.Obey);
            case "pass": return Did(() => _world.Pass(TimeSpan.FromMilliseconds(Number(words[1]))));
            case "new-leader": return Did(_world.Elect);
            case "plan": return Show(Planner.Plan(_world.Input));
            case "carry-out": return CarryOut();
            case "settle": return [$"silent after {_world.Settle()}", .. Where()];
            case "where": return Where();
            case "notices": return TakeoverNotices.Of(_world.State, _world.Input.TimeMs).Select(notice => notice.Text);
            case "explain": return Explain(Id(words[1]));
            default: throw new InvalidOperationException($"no such command: {line}");
        }
    }

    private static InstanceId Id(string text) => InstanceId.TryParse(text, out var id) ? id : throw new InvalidOperationException(text);

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static string[] Did(Action action)
    {
        action();
        return ["ok"];
    }

    private string[] Node(string name, Dictionary<string, string> options) => Did(() => _world.AddNode(
        name, new NodeCapacity(Number(options.GetValueOrDefault("cpu", "4000")), Number(options.GetValueOrDefault("memory", "8000"))),
        options.GetValueOrDefault("dc", "dc1"), Enum.Parse<NodeState>(options.GetValueOrDefault("state", "ready"), ignoreCase: true),
        tags: TagsOf(options, "tag"), reported: TagsOf(options, "says"), score: Number(options.GetValueOrDefault("score", "100")),
        role: Enum.Parse<NodeRole>(options.GetValueOrDefault("role", "auto"), ignoreCase: true), host: options.GetValueOrDefault("host", "10.0.0.1"),
        knows: uint.Parse(options.GetValueOrDefault("knows", "4"), CultureInfo.InvariantCulture)));

    private static TagSet TagsOf(Dictionary<string, string> options, string key) => options.TryGetValue(key, out var text)
        ? TagSet.From(text.Split(',').Select(tag => tag.Split(':')).Select(pair => new KeyValuePair<string, string>(pair[0], pair[1])))
        : TagSet.Empty;

    private string[] Component(string name, Dictionary<string, string> options) => Did(() => _world.PutComponent(
        TestSpec.Of(
            name, Number(options.GetValueOrDefault("count", options.ContainsKey("each") ? "0" : "1")), options.ContainsKey("anywhere") ? HomePolicy.Anywhere : HomePolicy.Wait, !options.ContainsKey("shared"),
            new Resources(Number(options.GetValueOrDefault("cpu", "0")), Number(options.GetValueOrDefault("memory", "0")))) with
        {
            OnEachNode = options.ContainsKey("each"),
            Replicas = Number(options.GetValueOrDefault("replicas", "1")),
            Hooks = HooksOf(options),
            Priority = Number(options.GetValueOrDefault("priority", "50")),
            Ports = options.TryGetValue("ports", out var ports) ? [.. ports.Split(',').Select(PortOf)] : [],
            Schedule = options.ContainsKey("schedule") ? new ScheduleSpec("0 3 * * *", ScheduleSpec.Utc) : null,
            Constraints = options.TryGetValue("on", out var demands) ? [.. demands.Split(',').Select(DemandOf)] : [],
            Checks = ChecksOf(options),
            Update = options.TryGetValue("update", out var update) ? UpdateOf(update) : null,
            Spread = options.TryGetValue("spread", out var spread) ? spread.Split(',', StringSplitOptions.RemoveEmptyEntries) : ["datacenter"],
        },
            options.ContainsKey("stopped"), options.ContainsKey("deleting")));

        private static Dictionary<string, HookSpec> HooksOf(Dictionary<string, string> options)
        {
            var hooks = new Dictionary<string, HookSpec>();
            if (options.ContainsKey("position"))
            {
                hooks[HookNames.Position] = new(["position"], 1_000);
            }
            else if (options.ContainsKey("release"))
            {
                hooks[HookNames.Release] = new(["migrate"], 1_000);
            }

            return hooks;
        }

        private static CheckSpec[] ChecksOf(Dictionary<string, string> options)
        {
            if (options.TryGetValue("check", out var check))
            {
                return [new CheckSpec("check", CheckKind.Command, "", "", [check], 1_000, 1_000, 1, 1, 0)];
            }

            return options.ContainsKey("once") ? [RunOnce.Check] : [];
        }

    /// <summary>Parses a policy such as "canary:1,healthy:5000,verify".</summary>
    private static UpdatePolicy UpdateOf(string text)
    {
        var words = text.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(word => word.Split(':')).ToDictionary(pair => pair[0], pair => pair.Length > 1 ? Number(pair[1]) : 1, StringComparer.Ordinal);
        return new UpdatePolicy(
            words.GetValueOrDefault("parallel", 1), words.GetValueOrDefault("canary"), words.GetValueOrDefault("healthy"), words.GetValueOrDefault("deadline", 60_000), !words.ContainsKey("halt"),
            words.ContainsKey("verify") ? new CheckSpec("verify", CheckKind.Command, "", "", ["test"], 1_000, 1_000, 1, 1, 0) : null);
    }

    private static PortSpec PortOf(string text) => text.Split(':') is [var name, var number] ? new PortSpec(name, Number(number)) : new PortSpec(text, null);

    private static TagConstraint DemandOf(string text)
    {
        var pair = text.TrimStart('!').Split(':');
        return new TagConstraint(pair[0], pair.Length > 1 ? pair[1].Split('|') : [], text.StartsWith('!'));
    }

    private IEnumerable<string> CarryOut()
    {
        var plan = Planner.Plan(_world.Input);
        var shown = Show(plan).ToList();
        _world.CarryOut(plan);
        return shown;
    }

    private IEnumerable<string> Show(Plan plan) =>
    [
        .. PlanCheck.Problems(_world.Input, plan).Select(problem => $"NONSENSE {problem}"),
        .. plan.Decisions.Select(decision => $"{decision.Bucket}: {decision.Action} {decision.Instance} on {_world.Input.NameOf(decision.Node)}{Ports(decision.Ports)}, because {decision.Reason}"),
        .. plan.Steps.Select(step => $"{step.Action} {step.Component}{(step.Back > 0 ? $" to version {step.Back}" : "")}, because {step.Reason}"),
        .. plan.Waits.Select(wait => $"{wait.Bucket}: {wait.Instance} waits: {wait.Reason}"),
        .. plan is { IsSilent: true, Waits.Count: 0 } ? ["silent"] : Array.Empty<string>(),
    ];

    private static string Ports(IReadOnlyDictionary<string, int> ports) => string.Concat(ports.Select(port => $" {port.Key}={port.Value}"));

    private IEnumerable<string> Where() => _world.State.Running.Assignments.All.Select(held =>
        $"{held.Instance} on {_world.Input.NameOf(held.Node)} version {held.SpecVersion} {(held.Wanted ? "wanted" : "stopped")}{(held.Role == InstanceRole.Alone ? "" : $" {held.Role.Word()}")}{Ports(held.Ports)}");

    private IEnumerable<string> Explain(InstanceId instance)
    {
        var told = Explaining.Of(_world.Input, instance);
        return told is null
            ? ["no such instance"]
            : [.. told.Nodes.Select(node => $"{node.Node.Name}{(node.Taken ? " taken" : "")}{(node.Possible ? "" : " not possible")} {node.Score}: {string.Join("; ", node.Reasons)}"), .. told.Next.Select(next => $"next: {next}"), .. told.NeedsPerson ? ["a person is needed"] : Array.Empty<string>()];
    }
}
