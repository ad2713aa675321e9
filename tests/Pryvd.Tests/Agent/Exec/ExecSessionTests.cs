using System.Security.Cryptography;
using System.Text;
using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Guard.Native;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Agent.Exec;

/// <summary>
/// R17: a user runs a program in an instance, under a real guard, with a terminal or pipes, until the program exits or the client
/// disconnects.
/// </summary>
public sealed class ExecSessionTests : IAsyncLifetime
{
    private static readonly TerminalSize Small = new() { Columns = 90, Rows = 31 };

    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Fact]
    public async Task Pipes_carry_every_byte_and_the_exit_code_is_that_of_the_program()
    {
        var client = new FakeClient();
        var running = RunAsync(client, "sha256sum; echo wrong >&2; exit 7");
        var sum = SHA256.HashData(await client.SendAsync(chunks: 300));
        client.Send(new ProgramInput { End = new InputEnd() });
        await running;

        Assert.Equal(Convert.ToHexStringLower(sum), client.Output[..64]);
        Assert.Equal(("wrong\n", 7, ""), (client.Errors, client.End!.ExitCode, client.End.Reason));
    }

    [Fact]
    public async Task A_terminal_has_its_size_and_takes_keys()
    {
        var client = new FakeClient();
        var running = RunAsync(
            client,
            "test -t 0 && test -t 1 && test -t 2 && tty < /dev/tty > /dev/null && stty size; trap 'stty size; "
                + "exit 4' WINCH; trap 'echo interrupted' INT; echo ready; while :; do sleep 0.1; done",
            Small
        );
        await DriverLab.Until("it is ready", () => client.Output.Contains("ready", StringComparison.Ordinal));
        client.Type("\u0003");
        await DriverLab.Until("Ctrl-C reaches it", () => client.Output.Contains("interrupted", StringComparison.Ordinal));
        client.Send(
            new ProgramInput
            {
                Size = new TerminalSize { Columns = 120, Rows = 40 },
            }
        );
        await running;

        Assert.StartsWith("31 90\r\n", client.Output, StringComparison.Ordinal);
        Assert.EndsWith("40 120\r\n", client.Output, StringComparison.Ordinal);
        Assert.Equal(4, client.End!.ExitCode);
    }

    /// <summary>No process is left behind when the client disconnects, even if the program ignores the signals.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("Length", "Slow")]
    public async Task A_disconnect_sends_SIGHUP_and_a_program_that_ignores_it_is_killed(bool hasTerminal, bool isIgnored)
    {
        using var disconnected = new CancellationTokenSource();
        var trap = isIgnored ? "trap '' HUP TERM" : "trap 'echo $? > hung; exit 0' HUP";
        var running = RunAsync(
            new FakeClient(),
            $"{trap}; echo $$ > pid; while :; do sleep 0.1; done",
            hasTerminal ? Small : null,
            disconnected.Token
        );
        var pid = await _lab.PidWritten("pid");
        await disconnected.CancelAsync();
        await running;

        await DriverLab.Until("it has ended", () => !DriverLab.IsAlive(pid));
        Assert.Equal(!isIgnored, File.Exists(Path.Combine(_lab.Folder, "hung")));
    }

    [Fact]
    public async Task A_background_process_that_keeps_the_output_open_is_not_waited_for()
    {
        var client = new FakeClient();
        await RunAsync(client, "setsid sleep 100 & echo said");

        Assert.Equal(("said\n", 0), (client.Output, client.End!.ExitCode));
    }

    [Fact]
    public async Task A_background_process_that_keeps_writing_is_not_waited_for()
    {
        var client = new FakeClient();
        await RunAsync(
            client,
            "setsid sh -c 'touch begun; while echo more; do sleep 0.1; done' & until test -e begun; do sleep 0.01; done; echo said"
        );

        Assert.Contains("said\n", client.Output, StringComparison.Ordinal);
        Assert.Equal(0, client.End!.ExitCode);
    }

    private async Task RunAsync(
        FakeClient client,
        string script,
        TerminalSize? size = null,
        CancellationToken disconnected = default
    )
    {
        var request = new CommandRequest(
            ["/bin/sh", "-c", script],
            new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" },
            _lab.Folder,
            null,
            int.MaxValue,
            NullDevice.Path,
            NullDevice.Path
        );
        using var program = new ExecSession(_lab.Driver, client);
        await program.RunAsync(request, size, client, disconnected).WaitAsync(DriverLab.WaitTimeout);
    }

    private sealed class FakeClient : IServerStreamWriter<ProgramOutput>, IAsyncStreamReader<ProgramInput>
    {
        private readonly Channel<ProgramInput> _input = Channel.CreateBounded<ProgramInput>(4);
        private readonly StringBuilder _output = new();
        private readonly StringBuilder _errors = new();

        public string Output => Read(_output);

        public string Errors => Read(_errors);

        public ProgramEnd? End { get; private set; }

        public ProgramInput Current { get; private set; } = new();

        public WriteOptions? WriteOptions { get; set; }

        public void Send(ProgramInput input) =>
            Assert.True(SpinWait.SpinUntil(() => _input.Writer.TryWrite(input), DriverLab.WaitTimeout));

        public void Type(string keys) => Send(new ProgramInput { Data = ByteString.CopyFromUtf8(keys) });

        /// <summary>Sends random bytes and returns them.</summary>
        public async Task<byte[]> SendAsync(int chunks)
        {
            var all = RandomNumberGenerator.GetBytes(chunks * 10_007);
            foreach (var chunk in all.Chunk(10_007))
            {
                await _input.Writer.WriteAsync(new ProgramInput { Data = ByteString.CopyFrom(chunk) });
            }

            return all;
        }

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            Current = await _input.Reader.ReadAsync(cancellationToken);
            return true;
        }

        public Task WriteAsync(ProgramOutput message)
        {
            lock (_output)
            {
                _output.Append(message.Data.ToStringUtf8());
                _errors.Append(message.Errors.ToStringUtf8());
                End = message.End;
            }

            return Task.CompletedTask;
        }

        private string Read(StringBuilder text)
        {
            lock (_output)
            {
                return text.ToString();
            }
        }
    }
}
