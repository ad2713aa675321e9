using Google.Protobuf;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Files;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Runner;

/// <summary>Runs hooks as real commands, with the environment of their instance.</summary>
public sealed class HookRunnerTests : IDisposable
{
    private const int TimeoutMs = 30_000;

    private readonly TemporaryFolder _folder = new();
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster().WithLatestVersion();

    [Fact]
    public async Task A_hook_has_the_environment_of_its_instance_and_its_output_is_a_result()
    {
        Assert.Equal("ok", _records.Apply(Make.Set("cluster", "word", "\"hush\"")).Code);
        var outcome = await Run(
            "echo $PRYVD_HOOK $PRYVD_INSTANCE $PRYVD_USER ${var.word} $(basename $PWD); echo no result >&2",
            readsOutput: true
        );

        Assert.Equal((null, "export a/0 ana hush 0\n"), (outcome.Error, outcome.Output));
    }

    [Theory]
    [InlineData("echo the disk is full >&2; exit 3", "hook export exited with code 3: the disk is full")]
    [InlineData("echo the disk; echo is full; exit 3", "hook export exited with code 3: the disk is full")]
    [InlineData("exit 1", "hook export exited with code 1")]
    [InlineData("echo ${var.unset}", "hook export could not be run: variable unset is not set for a on node n1")]
    public async Task A_hook_that_fails_says_why(string line, string error) =>
        Assert.StartsWith(error, (await Run(line, readsOutput: false)).Error, StringComparison.Ordinal);

    [Fact]
    public async Task A_hook_that_hangs_is_killed() =>
        Assert.StartsWith(
            "hook export did not finish within 1 s and was killed",
            (await Run(new HookSpec(["/bin/sleep", "60"], 1_000), readsOutput: false)).Error,
            StringComparison.Ordinal
        );

    [Fact]
    public async Task Frozen_data_is_thawed_once_although_two_callers_ask_at_the_same_time()
    {
        var thaws = _folder.In("thaws");
        var (runner, assignment) = Place(HookNames.Thaw, new HookSpec(["/bin/sh", "-c", $"echo >> {thaws}"], TimeoutMs));
        var pending = new PendingThaws(new AgentPaths(_folder.Path));
        pending.Write(assignment.Instance);

        var errors = await Task.WhenAll(
            runner.ThawPendingAsync(assignment, CancellationToken.None),
            runner.ThawPendingAsync(assignment, CancellationToken.None)
        );

        Assert.All(errors, Assert.Null);
        Assert.Single(await File.ReadAllLinesAsync(thaws));
        Assert.False(pending.Has(assignment.Instance));
    }

    [Fact]
    public async Task A_missing_program_is_named() =>
        Assert.Contains(
            "There is no program /no/such",
            (await Run(new HookSpec(["/no/such"], 1_000), readsOutput: false)).Error,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("echo 'login as hush-hush failed' >&2; exit 3", "hook export exited with code 3: login as ${var.word} failed")]
    [InlineData("head -c 65530 /dev/zero | tr '\\0' x; printf hush-hush; exit 3", "hook export exited with code 3: xxx")]
    [InlineData(
        "head -c 150 /dev/zero | tr '\\0' x; echo hush-hush$(head -c 195 /dev/zero | tr '\\0' y); exit 3",
        "hook export exited with code 3: word}yyy"
    )]
    public async Task The_output_of_a_hook_that_failed_has_no_secret(string line, string error)
    {
        SetSecret("word");
        var message = (await Run($"true ${{var.word}}; {line}", readsOutput: false)).Error!;
        Assert.StartsWith(error, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_program_is_named_without_expanding_variables()
    {
        SetSecret("word");
        Assert.Equal("ok", _records.Apply(Make.Set("cluster", "plain", "\"p1\"")).Code);
        var message = (await Run(new HookSpec(["dump -p${var.word} ${var.plain}"], 1_000), readsOutput: false)).Error!;
        Assert.Contains("There is no program dump -p${var.word} ${var.plain} in", message, StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();

    private void SetSecret(string key)
    {
        var set = Make.Set("cluster", key, "");
        (set.SetVars.Writes[0].Json, set.SetVars.Writes[0].Sealed) = (ByteString.Empty, ByteString.CopyFromUtf8("sealed"));
        Assert.Equal("ok", _records.Apply(set).Code);
    }

    private Task<HookOutcome> Run(string line, bool readsOutput) =>
        Run(new HookSpec(["/bin/sh", "-c", line], TimeoutMs), readsOutput);

    private Task<HookOutcome> Run(HookSpec hook, bool readsOutput)
    {
        var (runner, assignment) = Place(HookNames.Export, hook);
        return runner.RunAsync(
            assignment,
            HookNames.Export,
            new Dictionary<string, string> { [InstanceVariables.User] = "ana" },
            readsOutput,
            CancellationToken.None
        );
    }

    private (HookRunner Runner, Assignment Assignment) Place(string name, HookSpec hook)
    {
        var spec = ComponentCommandBuilder.Spec("a") with { Hooks = new Dictionary<string, HookSpec> { [name] = hook } };
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(spec)).Code);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "a", 0, "n1")))
                .Refused
        );
        var (assignment, node) = (_records.Assigned("a", 0), _records.State.Nodes.FindActive("n1")!);
        var self = new AgentSelf(node.Id, "run", node.Name, "dc1", "10.0.0.1", "/run/pryvd.sock", new AgentPaths(_folder.Path));
        Directory.CreateDirectory(self.Paths.DataOf(assignment));
        var runner = new HookRunner(
            () => _records.State,
            () => self,
            new SecretCache((_, _) => Task.FromResult<IReadOnlyList<string>>(["\"hush-hush\""])),
            driver: null
        );
        return (runner, assignment);
    }
}
