using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>An entry of a service's 'post_start' or 'pre_stop'.</summary>
internal sealed record ServiceHook(
    string Key,
    IReadOnlyList<string> Command,
    string? User,
    IReadOnlyList<(string Name, string Value)> Environment
)
{
    public static IReadOnlyList<ServiceHook> ReadAll(
        ComposeSection service,
        ComposeInterpolator interpolator,
        ComposeEnvironment environment
    ) =>
        [
            .. from key in new[] { LifecycleCommand.PostStart, LifecycleCommand.PreStop }
            from item in service.Items(key)
            let hook = Read(key, service.Wrap(item as YamlMap ?? new YamlMap(item.At, [])), interpolator, environment)
            where hook.Command.Count > 0
            select hook,
        ];

    public static void WriteAll(IReadOnlyList<ServiceHook> hooks, ComponentFileWriter component)
    {
        foreach (var same in hooks.GroupBy(hook => hook.Key))
        {
            component.Group(same.Key, () => same.ToList().ForEach(hook => component.Item(() => hook.Write(component))));
        }
    }

    private static ServiceHook Read(
        string key,
        ComposeSection hook,
        ComposeInterpolator interpolator,
        ComposeEnvironment environment
    )
    {
        var source = hook.Trace(key, hook.Peek("command"));
        var command = ServiceReader.ReadArguments(hook, "command").Select(argument => hook.Seal(source, argument)).ToList();
        if (command.Count == 0 || hook.IsTrue("privileged") || hook.Text("working_dir") is not null)
        {
            var reason =
                $"each entry of '{key}' needs a 'command', and pryvd supports neither 'privileged' nor 'working_dir' there";
            hook.Refuse(hook.PositionOf("command"), reason);
            hook.AddNote(hook.PositionOf("command"), key, reason);
        }

        var variables = ServiceVariable
            .ReadAll(hook, interpolator, environment)
            .Select(variable => (variable.Name, Value: hook.Seal(variable.Source, variable.Value)))
            .Select(variable =>
                environment.IsApplied ? (variable.Name, hook.SealWritten(variable.Name, variable.Value)) : variable
            );
        return new ServiceHook(key, command, hook.Text("user"), [.. variables]);
    }

    private void Write(ComponentFileWriter component)
    {
        component.Add("command", Command.Select(ComposeInterpolator.ForComponent).ToList());
        component.Add("user", User);
        if (Environment.Count > 0)
        {
            component.Group("environment", () =>
                Environment
                    .ToList()
                    .ForEach(variable => component.Add(variable.Name, ComposeInterpolator.ForComponent(variable.Value)))
            );
        }
    }
}
