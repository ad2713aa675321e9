using System.Globalization;
using Pryvd.Alerts;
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
        var tokens = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var options = tokens
            .Skip(2)
            .Select(word => word.Split('=', 2))
            .DistinctBy(pair => pair[0], StringComparer.Ordinal)
            .ToDictionary(pair => pair[0], pair => pair.Length > 1 ? pair[1] : "", StringComparer.Ordinal);
        switch (tokens[0])
        {
            case "node":
                return Node(tokens[1], options);
            case "component":
                return Component(tokens[1], options);
            case "set":
                return Execute(() => _world.Set(tokens[1], Number(tokens[2])));
            case "state":
                return Execute(() => _world.SetState(tokens[1], Enum.Parse<NodeState>(tokens[2], ignoreCase: true)));
            case "cordon":
                return Execute(() => _world.Cordon(tokens[1], true));
            case "restore":
                return Execute(() => _world.Cordon(tokens[1], false));
            case "pause":
                return Execute(() => _world.SetUpdate(tokens[1], update => update with { IsPaused = true }));
            case "resume":
                return Execute(() => _world.SetUpdate(tokens[1], update => update with { IsPaused = false }));
            case "restart":
                return Execute(() => _world.RequestRollingRestart(tokens[1]));
            case "promote":
                return Execute(() => _world.SetUpdate(tokens[1], update => update with { Stage = UpdateStage.Promoted }));
            case "rollback":
                return Execute(() => _world.RollBack(tokens[1], Number(tokens[2])));
            case "home":
                return Execute(() => _world.AddHome(tokens[1], Id(tokens[2])));
            case "users":
                return Execute(() => _world.SetUsers(Id(tokens[1]), Number(tokens[2])));
            case "silent":
                return Execute(() => _world.Reporting.Remove(tokens[1]));
            case "status":
                return Execute(() =>
                    _world.SetStatus(
                        Id(tokens[1]),
                        Enum.Parse<InstanceState>(tokens[2], ignoreCase: true),
                        string.Join(' ', tokens.Skip(3))
                    )
                );
            case "position":
                return Execute(() => _world.Positions[Id(tokens[1])] = Number(tokens[2]));
            case "obey":
                return Execute(_world.ConvergeInstances);
            case "pass":
                return Execute(() => _world.Advance(TimeSpan.FromMilliseconds(Number(tokens[1]))));
            case "new-leader":
                return Execute(_world.Elect);
            case "plan":
                return Show(Planner.Plan(_world.Input));
            case "carry-out":
                return CarryOut();
            case "settle":
                return [$"silent after {_world.Settle()}", .. Where()];
            case "where":
                return Where();
            case "notices":
                return TakeoverAlerts.Collect(_world.State, _world.Input.TimeMs).Select(notice => notice.Text);
            case "explain":
                return Explain(Id(tokens[1]));
            default:
                throw new InvalidOperationException($"no such command: {line}");
        }
    }

    private static InstanceId Id(string text) =>
        InstanceId.TryParse(text, out var id) ? id : throw new InvalidOperationException(text);

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static string[] Execute(Action action)
    {
        action();
        return ["ok"];
    }

    private string[] Node(string name, Dictionary<string, string> options) =>
        Execute(() =>
            _world.AddNode(
                name,
                new NodeCapacity(
                    Number(options.GetValueOrDefault("cpu", "4000")),
                    Number(options.GetValueOrDefault("memory", "8000"))
                ),
                options.GetValueOrDefault("dc", "dc1"),
                Enum.Parse<NodeState>(options.GetValueOrDefault("state", "ready"), ignoreCase: true),
                tags: TagsOf(options, "tag"),
                reported: TagsOf(options, "says"),
                score: Number(options.GetValueOrDefault("score", "100")),
                role: Enum.Parse<NodeRole>(options.GetValueOrDefault("role", "auto"), ignoreCase: true),
                host: options.GetValueOrDefault("host", "10.0.0.1"),
                knows: Pryvd.Commands.CommandVersions.Known
            )
        );

    private static TagSet TagsOf(Dictionary<string, string> options, string key) =>
        options.TryGetValue(key, out var text)
            ? TagSet.From(
                text.Split(',').Select(tag => tag.Split(':')).Select(pair => new KeyValuePair<string, string>(pair[0], pair[1]))
            )
            : TagSet.Empty;

    private string[] Component(string name, Dictionary<string, string> options) =>
        Execute(() =>
            _world.PutComponent(
                TestSpec.Create(
                    name,
                    Number(options.GetValueOrDefault("count", options.ContainsKey("each") ? "0" : "1")),
                    options.ContainsKey("anywhere") ? HomePolicy.Anywhere : HomePolicy.Wait,
                    !options.ContainsKey("shared"),
                    new Resources(Number(options.GetValueOrDefault("cpu", "0")), Number(options.GetValueOrDefault("memory", "0")))
                ) with
                {
                    OnEachNode = options.ContainsKey("each"),
                    Replicas = Number(options.GetValueOrDefault("replicas", "1")),
                    Hooks = HooksOf(options),
                    Priority = Number(options.GetValueOrDefault("priority", "50")),
                    Ports = options.TryGetValue("ports", out var ports) ? [.. ports.Split(',').Select(ParsePort)] : [],
                    Schedule = options.ContainsKey("schedule") ? new ScheduleSpec("0 3 * * *", ScheduleSpec.Utc) : null,
                    Constraints = options.TryGetValue("on", out var constraints)
                        ? [.. constraints.Split(',').Select(ParseConstraint)]
                        : [],
                    Checks = ChecksOf(options),
                    Update = options.TryGetValue("update", out var update) ? ParseUpdatePolicy(update) : null,
                    Spread = options.TryGetValue("spread", out var spread)
                        ? spread.Split(',', StringSplitOptions.RemoveEmptyEntries)
                        : ["datacenter"],
                },
                options.ContainsKey("stopped"),
                options.ContainsKey("deleting")
            )
        );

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
    private static UpdatePolicy ParseUpdatePolicy(string text)
    {
        var tokens = text.Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(word => word.Split(':'))
            .ToDictionary(pair => pair[0], pair => pair.Length > 1 ? Number(pair[1]) : 1, StringComparer.Ordinal);
        return new UpdatePolicy(
            tokens.GetValueOrDefault("parallel", 1),
            tokens.GetValueOrDefault("canary"),
            tokens.GetValueOrDefault("healthy"),
            tokens.GetValueOrDefault("deadline", 60_000),
            !tokens.ContainsKey("halt"),
            tokens.ContainsKey("verify")
                ? new CheckSpec("verify", CheckKind.Command, "", "", ["test"], 1_000, 1_000, 1, 1, 0)
                : null
        );
    }

    private static PortSpec ParsePort(string text) =>
        text.Split(':') is [var name, var number] ? new PortSpec(name, Number(number)) : new PortSpec(text, null);

    private static TagConstraint ParseConstraint(string text)
    {
        var pair = text.TrimStart('!').Split(':');
        return new TagConstraint(pair[0], pair.Length > 1 ? pair[1].Split('|') : [], text.StartsWith('!'));
    }

    private IEnumerable<string> CarryOut()
    {
        var plan = Planner.Plan(_world.Input);
        var shown = Show(plan).ToList();
        _world.Apply(plan);
        return shown;
    }

    private IEnumerable<string> Show(Plan plan) =>
        [
            .. PlanValidator.Validate(_world.Input, plan).Select(violation => $"NONSENSE {violation}"),
            .. plan.Decisions.Select(decision =>
                $"{decision.Bucket}: {decision.Action} {decision.Instance} on "
                + $"{_world.Input.NameOf(decision.Node)}{Ports(decision.Ports)}, because {decision.Reason}"
            ),
            .. plan.Steps.Select(step =>
                $"{step.Action} {step.Component}{(step.RollbackVersion > 0 ? $" to version {step.RollbackVersion}" : "")}, because {step.Reason}"
            ),
            .. plan.Waits.Select(wait => $"{wait.Bucket}: {wait.Instance} waits: {wait.Reason}"),
            .. plan is { IsEmpty: true, Waits.Count: 0 } ? ["silent"] : Array.Empty<string>(),
        ];

    private static string Ports(IReadOnlyDictionary<string, int> ports) =>
        string.Concat(ports.Select(port => $" {port.Key}={port.Value}"));

    private IEnumerable<string> Where() =>
        _world.State.Running.Assignments.All.Select(assignment =>
            $"{assignment.Instance} on {_world.Input.NameOf(assignment.Node)} version {assignment.SpecVersion} "
            + (assignment.Wanted ? "wanted" : "stopped")
            + (assignment.Role == InstanceRole.Alone ? "" : $" {assignment.Role.Word()}")
            + Ports(assignment.Ports)
        );

    private IEnumerable<string> Explain(InstanceId instance)
    {
        var explanation = PlanExplainer.Explain(_world.Input, instance);
        return explanation is null
            ? ["no such instance"]
            :
            [
                .. explanation.Nodes.Select(node =>
                    $"{node.Node.Name}{(node.Taken ? " taken" : "")}{(node.Possible ? "" : " not possible")} {node.Score}: {string.Join("; ", node.Reasons)}"
                ),
                .. explanation.Next.Select(next => $"next: {next}"),
                .. explanation.NeedsOperator ? ["a person is needed"] : Array.Empty<string>(),
            ];
    }
}
