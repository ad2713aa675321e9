using Pryvd.Guard;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Guard;

/// <summary>R7: a program that cannot run is reported with a clear error before it is started.</summary>
public sealed class ProgramCheckTests : IDisposable
{
    private const int MachineAt = 18;
    private const byte OfNobody = 0xfe;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_script_whose_interpreter_is_missing_names_it() =>
        Assert.Contains("its first line names /nowhere/python", FaultOf("#! /nowhere/python -u\nprint(1)\n"u8.ToArray()), StringComparison.Ordinal);

    [Fact]
    public void A_program_for_another_machine_is_refused()
    {
        var program = File.ReadAllBytes("/bin/sh");
        program[MachineAt] = OfNobody;

        Assert.Contains("not an executable for this machine", FaultOf(program), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("#!/bin/sh\necho one\n")]
    [InlineData("#!/usr/bin/env no-such-program\n")]
    [InlineData("echo a shell runs this as well\n")]
    [InlineData("")]
    public void What_may_run_is_left_to_the_kernel(string text) => Assert.Equal("", FaultOf(System.Text.Encoding.UTF8.GetBytes(text)));

    private string FaultOf(byte[] content)
    {
        var program = _folder.In("program");
        File.WriteAllBytes(program, content);
        File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        try
        {
            ProgramCheck.Require(program, null);
            return "";
        }
        catch (GuardException refusal)
        {
            return refusal.Message;
        }
    }
}
