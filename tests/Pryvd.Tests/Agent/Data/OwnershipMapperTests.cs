using System.Diagnostics;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Agent.Data;

/// <summary>S1, S5: data from another node is owned by the same user names as on that node.</summary>
public sealed class OwnershipMapperTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    [ProgramFact("chown", asRoot: true)]
    public void Files_of_the_user_of_the_component_get_the_local_ids_of_that_user()
    {
        Run(
            "mkdir -p sub && touch own sub/own group other && ln -s /etc/passwd link && chown -hR 4711:4712 . && chown 4713:4712 group && chown 4713:4713 other"
        );

        OwnershipMapper.Remap(_folder.Path, AssignmentFor("daemon"));

        Assert.Equal(
            "1:1 .|1:1 ./link|1:1 ./own|1:1 ./sub|1:1 ./sub/own|4713:1 ./group|4713:4713 ./other",
            Run("find . -printf '%U:%G %p\\n' | sort | paste -sd '|'")
        );
        Assert.Equal("0:0", Run("stat -c %u:%g /etc/passwd"));
    }

    [ProgramFact("chown", asRoot: true)]
    public void Owners_are_unchanged_without_a_user_and_a_missing_user_is_reported()
    {
        Run("touch own && chown -R 4711:4712 .");

        OwnershipMapper.Remap(_folder.Path, AssignmentFor(null));

        Assert.Equal("4711:4712", Run("stat -c %u:%g own"));
        Assert.Contains(
            "no user nobody-has-this",
            Assert.Throws<IOException>(() => OwnershipMapper.RequireUsers(AssignmentFor("nobody-has-this"))).Message,
            StringComparison.Ordinal
        );
    }

    public void Dispose() => _folder.Dispose();

    private static Assignment AssignmentFor(string? user)
    {
        var records = ComponentCommandBuilder.Cluster();
        Assert.Equal("ok", records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("a"))).Code);
        Assert.Empty(
            records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(records, "place", "a", 0, "n1")))
                .Refused
        );
        var assignment = records.Assigned("a", 0);
        return assignment with { Spec = assignment.Spec with { User = user } };
    }

    private string Run(string script)
    {
        using var shell = Process.Start(
            new ProcessStartInfo("/bin/sh", ["-c", script]) { WorkingDirectory = _folder.Path, RedirectStandardOutput = true }
        )!;
        var output = shell.StandardOutput.ReadToEnd();
        shell.WaitForExit();
        Assert.Equal(0, shell.ExitCode);
        return output.Trim();
    }
}
