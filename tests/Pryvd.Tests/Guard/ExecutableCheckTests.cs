using Pryvd.Guard;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Guard;

/// <summary>R7: a program that cannot run is reported with a clear error before it is started.</summary>
public sealed class ExecutableCheckTests : IDisposable
{
    private const int ElfMachineOffset = 18;
    private const byte UnknownMachine = 0xfe;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_script_whose_interpreter_is_missing_names_it() =>
        Assert.Contains(
            "the script's first line names /nowhere/python",
            ErrorFor("#! /nowhere/python -u\nprint(1)\n"u8.ToArray()),
            StringComparison.Ordinal
        );

    [Fact]
    public void A_program_for_another_machine_is_refused()
    {
        var executable = File.ReadAllBytes("/bin/sh");
        executable[ElfMachineOffset] = UnknownMachine;

        Assert.Contains("not an executable for this machine", ErrorFor(executable), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("#!/bin/sh\necho one\n")]
    [InlineData("#!/usr/bin/env no-such-program\n")]
    [InlineData("echo a shell runs this as well\n")]
    [InlineData("")]
    public void A_file_that_might_run_is_left_to_the_kernel(string text) =>
        Assert.Equal("", ErrorFor(System.Text.Encoding.UTF8.GetBytes(text)));

    private string ErrorFor(byte[] content)
    {
        var executable = _folder.In("program");
        File.WriteAllBytes(executable, content);
        File.SetUnixFileMode(executable, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        try
        {
            ExecutableCheck.Require(executable, null);
            return "";
        }
        catch (GuardException error)
        {
            return error.Message;
        }
    }
}
