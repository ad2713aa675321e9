using System.Diagnostics;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Agent.Data;

/// <summary>S1, S5: data from another node is owned by the same user names as on that node.</summary>
public sealed class ArrivedOwnersTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    [ProgramFact("chown", asRoot: true)]
    public void What_belonged_to_the_user_of_the_component_belongs_to_that_user_here()
    {
        Run("mkdir -p sub && touch own sub/own group other && ln -s /etc/passwd link && chown -hR 4711:4712 . && chown 4713:4712 group && chown 4713:4713 other");

        ArrivedOwners.Settle(_folder.Path, Held("daemon"));

        Assert.Equal("1:1 .|1:1 ./link|1:1 ./own|1:1 ./sub|1:1 ./sub/own|4713:1 ./group|4713:4713 ./other", Run("find . -printf '%U:%G %p\\n' | sort | paste -sd '|'"));
        Assert.Equal("0:0", Run("stat -c %u:%g /etc/passwd"));
    }

    [ProgramFact("chown", asRoot: true)]
    public void What_has_no_user_stays_as_it_is_and_a_missing_user_is_named()
    {
        Run("touch own && chown -R 4711:4712 .");

        ArrivedOwners.Settle(_folder.Path, Held(null));

        Assert.Equal("4711:4712", Run("stat -c %u:%g own"));
        Assert.Contains("no user nobody-has-this", Assert.Throws<IOException>(() => ArrivedOwners.Require(Held("nobody-has-this"))).Message, StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();

    private static Assignment Held(string? user)
    {
        var records = MakeRunning.Cluster();
        Assert.Equal("ok", records.Apply(MakeRunning.Put(MakeRunning.Spec("a"))).Code);
        Assert.Empty(records.Apply(MakeRunning.Decide(MakeRunning.Decision(records, "place", "a", 0, "n1"))).Refused);
        var held = records.Assigned("a", 0);
        return held with { Spec = held.Spec with { User = user } };
    }

    private string Run(string script)
    {
        using var program = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", script]) { WorkingDirectory = _folder.Path, RedirectStandardOutput = true })!;
        var said = program.StandardOutput.ReadToEnd();
        program.WaitForExit();
        Assert.Equal(0, program.ExitCode);
        return said.Trim();
    }
}
