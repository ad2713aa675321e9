using System.Security.Cryptography;
using System.Text;
using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Programs;
using Pryvd.Guard.Native;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Agent.Programs;

/// <summary>
/// R17: a user runs a program in an instance, under a real guard, with a terminal or pipes, until the program exits or the client
/// disconnects.
/// </summary>
public sealed class InstanceProgramTests : IAsyncLifetime
{
    private static readonly TerminalSize Small = new() { Columns = 90, Rows = 31 };

    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Fact]
    public async Task Pipes_carry_every_byte_and_the_exit_code_is_that_of_the_program()
    {
        var person = new Person();
        var running = RunAsync(person, "sha256sum; echo wrong >&2; exit 7");
        var sum = SHA256.HashData(await person.SendAsync(pieces: 300));
        person.Say(new ProgramInput { End = new InputEnd() });
        await running;

        Assert.Equal(Convert.ToHexStringLower(sum), person.Shown[..64]);
        Assert.Equal(("wrong\n", 7, ""), (person.Errors, person.End!.ExitCode, person.End.Reason));
    }

    [Fact]
    public async Task A_terminal_has_its_size_and_takes_keys()
    {
        var person = new Person();
        var running = RunAsync(person, "test -t 0 && test -t 1 && test -t 2 && tty < /dev/tty > /dev/null && stty size; trap 'stty size; exit 4' WINCH; trap 'echo interrupted' INT; echo ready; while :; do sleep 0.1; done", Small);
        await DriverLab.Until("it is ready", () => person.Shown.Contains("ready", StringComparison.Ordinal));
        person.Type("\u0003");
        await DriverLab.Until("Ctrl-C reaches it", () => person.Shown.Contains("interrupted", StringComparison.Ordinal));
        person.Say(new ProgramInput { Size = new TerminalSize { Columns = 120, Rows = 40 } });
        await running;

        Assert.StartsWith("31 90\r\n", person.Shown, StringComparison.Ordinal);
        Assert.EndsWith("40 120\r\n", person.Shown, StringComparison.Ordinal);
        Assert.Equal(4, person.End!.ExitCode);
    }

    /// <summary>No process is left behind when the client disconnects, even if the program ignores the signals.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Who_is_gone_leaves_a_hangup_and_what_ignores_it_is_killed(bool hasTerminal, bool isIgnored)
    {
        using var gone = new CancellationTokenSource();
        var trap = isIgnored ? "trap '' HUP TERM" : "trap 'echo $? > hung; exit 0' HUP";
        var running = RunAsync(new Person(), $"{trap}; echo $$ > pid; while :; do sleep 0.1; done", hasTerminal ? Small : null, gone.Token);
        var pid = await _lab.PidWritten("pid");
        await gone.CancelAsync();
        await running;

        await DriverLab.Until("it has ended", () => !DriverLab.IsAlive(pid));
        Assert.Equal(!isIgnored, File.Exists(Path.Combine(_lab.Folder, "hung")));
    }

    [Fact]
    public async Task Output_that_something_left_behind_holds_open_is_not_waited_for()
    {
        var person = new Person();
        await RunAsync(person, "setsid sleep 100 & echo said");

        Assert.Equal(("said\n", 0), (person.Shown, person.End!.ExitCode));
    }

    [Fact]
    public async Task Output_that_something_left_behind_goes_on_writing_is_not_waited_for()
    {
        var person = new Person();
        await RunAsync(person, "setsid sh -c 'touch begun; while echo more; do sleep 0.1; done' & until test -e begun; do sleep 0.01; done; echo said");

        Assert.Contains("said\n", person.Shown, StringComparison.Ordinal);
        Assert.Equal(0, person.End!.ExitCode);
    }

    private async Task RunAsync(Person person, string script, TerminalSize? size = null, CancellationToken gone = default)
    {
        var order = new CommandOrder(["/bin/sh", "-c", script], new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" }, _lab.Folder, null, int.MaxValue, NullDevice.Path, NullDevice.Path);
        using var program = new InstanceProgram(_lab.Driver, person);
        await program.RunAsync(order, size, person, gone).WaitAsync(DriverLab.Patience);
    }

    private sealed class Person : IServerStreamWriter<ProgramOutput>, IAsyncStreamReader<ProgramInput>
    {
        private readonly Channel<ProgramInput> _said = Channel.CreateBounded<ProgramInput>(4);
        private readonly StringBuilder _shown = new();
        private readonly StringBuilder _errors = new();

        public string Shown => Read(_shown);

        public string Errors => Read(_errors);

        public ProgramEnd? End { get; private set; }

        public ProgramInput Current { get; private set; } = new();

        public WriteOptions? WriteOptions { get; set; }

        public void Say(ProgramInput input) => Assert.True(SpinWait.SpinUntil(() => _said.Writer.TryWrite(input), DriverLab.Patience));

        public void Type(string keys) => Say(new ProgramInput { Data = ByteString.CopyFromUtf8(keys) });

        /// <summary>Sends random bytes and returns them.</summary>
        public async Task<byte[]> SendAsync(int pieces)
        {
            var all = RandomNumberGenerator.GetBytes(pieces * 10_007);
            foreach (var piece in all.Chunk(10_007))
            {
                await _said.Writer.WriteAsync(new ProgramInput { Data = ByteString.CopyFrom(piece) });
            }

            return all;
        }

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            Current = await _said.Reader.ReadAsync(cancellationToken);
            return true;
        }

        public Task WriteAsync(ProgramOutput message)
        {
            lock (_shown)
            {
                _shown.Append(message.Data.ToStringUtf8());
                _errors.Append(message.Errors.ToStringUtf8());
                End = message.End;
            }

            return Task.CompletedTask;
        }

        private string Read(StringBuilder text)
        {
            lock (_shown)
            {
                return text.ToString();
            }
        }
    }
}
