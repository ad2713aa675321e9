using Pryvd.Model.Components;

namespace Pryvd.Tests.Specs;

/// <summary>The key <c>hooks</c> of component files.</summary>
public sealed class HookSpecTests
{
    [Fact]
    public void Hooks_are_read_with_their_defaults_and_come_back_from_json_and_restart_nothing()
    {
        var spec = Files.One(
            """
            component: a
            command: [/bin/a]
            hooks:
              thaw: [/bin/thaw, "${PRYVD_USER}"]
              freeze: { command: [/bin/freeze], timeout: 5s }
            """
        );
        Assert.Equal(
            ["freeze:/bin/freeze:5000", "thaw:/bin/thaw ${PRYVD_USER}:60000"],
            spec.Hooks.Select(hook => $"{hook.Key}:{string.Join(' ', hook.Value.Command)}:{hook.Value.TimeoutMs}")
        );
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(SpecJson.Read(SpecJson.Write(spec))));
        Assert.Equal(RuntimeSpec.Fingerprint(spec), RuntimeSpec.Fingerprint(Files.One("component: a\ncommand: [/bin/a]")));
    }

    [Theory]
    [InlineData("{ freze: [/bin/a] }", "freeze")]
    [InlineData("{ freeze: [] }", "the command is empty")]
    [InlineData("{ freeze: [./a] }", "there is no artifact")]
    [InlineData("{ freeze: /bin/a; /bin/b }", "needs a shell")]
    [InlineData("{ freeze: [/bin/a, \"${PRYVD_USR}\"] }", "${PRYVD_USR} is not defined")]
    [InlineData("{ freeze: { command: [/bin/a], timeout: 10ms } }", "timeout must be from 1s")]
    public void An_invalid_hook_is_reported_with_its_line(string hooks, string cause)
    {
        var (_, faults) = Files.Read($"component: a\ncommand: [/bin/a]\nhooks: {hooks}");
        Assert.Contains(faults, fault => fault.Line == 3 && fault.Message.Contains(cause, StringComparison.Ordinal));
    }
}
