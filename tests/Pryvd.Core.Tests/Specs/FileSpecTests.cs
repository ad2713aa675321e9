using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Tests.Specs;

/// <summary>The key <c>files</c> of component files.</summary>
public sealed class FileSpecTests
{
    [Fact]
    public void Files_are_read_with_their_defaults_and_come_back_from_json()
    {
        var spec = Files.One(
            """
            component: a
            command: [/bin/a, "${PRYVD_FILES}/a.conf"]
            files:
              - { path: a.conf, template: "{{ instance.id }}" }
              - { path: d/b, template: x, mode: 0640, owner: www, on_change: restart }
              - { path: d/c, template: x, on_change: { signal: SIGHUP } }
              - { path: d/d, template: x, on_change: { command: [/bin/reload, "${PRYVD_DATA}"] } }
            """
        );
        Assert.Equal(["0600", "0640", "0600", "0600"], spec.Files.Select(file => file.ModeText));
        Assert.Equal(
            [FileChange.Nothing, FileChange.Restart, FileChange.Signal, FileChange.Command],
            spec.Files.Select(file => file.OnChange)
        );
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(SpecJson.Read(SpecJson.Write(spec))));
        Assert.Equal(
            RuntimeSpec.Fingerprint(spec),
            RuntimeSpec.Fingerprint(spec with { Files = [spec.Files[0] with { Template = "y" }] })
        );

        // A file change that needs a restart is rolled out as an update, so that a bad change is rolled back.
        Assert.Equal(
            RuntimeSpec.Fingerprint(spec, withFiles: true),
            RuntimeSpec.Fingerprint(
                spec with
                {
                    Files = [spec.Files[0] with { Template = "y" }, .. spec.Files.Skip(1)],
                },
                withFiles: true
            )
        );
        Assert.NotEqual(
            RuntimeSpec.Fingerprint(spec, withFiles: true),
            RuntimeSpec.Fingerprint(
                spec with
                {
                    Files = [spec.Files[0], spec.Files[1] with { Template = "y" }, .. spec.Files.Skip(2)],
                },
                withFiles: true
            )
        );
    }

    [Theory]
    [InlineData("{ path: ../a, template: x }", "is not a valid path")]
    [InlineData("{ path: /etc/passwd, template: x }", "is not a valid path")]
    [InlineData("{ path: a/./b, template: x }", "is not a valid path")]
    [InlineData("{ path: a.tmp, template: x }", "is not a valid path")]
    [InlineData("{ path: a, template: x }, { path: a, template: x }", "is listed twice")]
    [InlineData("{ path: a, template: x }, { path: a/b, template: x }", "would be both a file and a folder")]
    [InlineData("{ path: a, template: x, mode: 4755 }", "permissions in octal")]
    [InlineData("{ path: a, template: x, mode: 0o644 }", "permissions in octal")]
    [InlineData("{ path: a, template: x, owner: -x }", "is not a valid user name")]
    [InlineData("{ path: a, template: x, on_change: { signal: SIGKILL } }", "is not a valid reload signal")]
    [InlineData("{ path: a, template: x, on_change: { signal: SIGHUP, command: [x] } }", "exactly one of")]
    [InlineData("{ path: a, template: x, on_change: { command: [] } }", "the command is empty")]
    [InlineData("{ path: a, template: \"{% if %}\" }", "line 1 of the template: Invalid 'if' tag")]
    [InlineData("{ path: a, template: { file: missing } }", "was not provided")]
    public void An_invalid_file_entry_is_reported_with_its_line(string files, string cause)
    {
        var (_, faults) = Files.Read($"component: a\ncommand: [/bin/a]\nfiles: [{files}]");
        Assert.Contains(faults, fault => fault.Line == 3 && fault.Message.Contains(cause, StringComparison.Ordinal));
    }

    [Fact]
    public void A_template_may_be_a_separate_file_next_to_the_component_file()
    {
        const string yaml = "component: a\ncommand: [/bin/a]\nfiles: [{ path: a, template: { file: a.liquid } }]";
        Assert.Equal(["a.liquid"], SpecFiles.TemplatePaths(SpecFiles.Parse(yaml)));
        var file = new SpecFile("a.yaml", yaml, Files.Artifacts)
        {
            Templates = new Dictionary<string, string> { ["a.liquid"] = "text" },
        };
        Assert.Equal("text", Assert.Single(SpecFiles.Read([file]).Specs).Files[0].Template);
    }
}
