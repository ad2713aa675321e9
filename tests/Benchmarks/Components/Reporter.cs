using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Rpc;

namespace Benchmarks.Components;

/// <summary>
/// A simulated node with its own join token, certificate and connection. It sends the leader the reports of an agent with healthy
/// instances, at the interval that the leader requests.
/// </summary>
internal sealed class Reporter : IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private readonly string _node;
    private readonly ReportCounts _counts;
    private readonly X509Certificate2 _certificate;
    private readonly PeerChannels _channels;
    private readonly ForwardLinks _forwarding;
    private readonly IReadOnlyList<(string Node, string Address)> _members;
    private readonly string _run = Guid.NewGuid().ToString("N");
    private IReadOnlyList<AssignedInstance> _assigned = [];
    private long _sequence;
    private AgentReportReply _last = new() { IntervalMs = 1_000, Applied = 1 };

    private Reporter(
        string name,
        AdmitReply admitted,
        X509Certificate2 certificate,
        IReadOnlyList<(string Node, string Address)> members,
        ReportCounts counts
    )
    {
        (Name, _node, _certificate, _counts, _members) = (name, admitted.NodeId, certificate, counts, members);
        var authority = X509CertificateLoader.LoadCertificate(admitted.AuthorityCertificate.Span);
        _channels = new PeerChannels(() => _certificate, new PeerCertificates(authority, _ => false), _ => { });
        _forwarding = new ForwardLinks(_channels);
    }

    /// <summary>An instance that is assigned to this node.</summary>
    /// <param name="IsRecorded">True if the cluster has recorded the instance as healthy.</param>
    public sealed record AssignedInstance(string Component, int Ordinal, long Generation, bool IsRecorded);

    public string Name { get; }

    public static async Task<Reporter> JoinAsync(
        string name,
        string token,
        IReadOnlyList<(string Node, string Address)> members,
        ReportCounts counts,
        CancellationToken stop
    )
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var sealing = ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);
        var request = new AdmitRequest
        {
            ProtocolVersion = PeerProtocol.Version,
            Token = token,
            CertificateRequest = ByteString.CopyFrom(NodeCertificateRequest.Create(key)),
            Node = new NodeRecord
            {
                Name = name,
                Address = "127.0.0.1:1",
                Version = "0.1.0",
                CommandVersion = CommandVersions.Known,
                SealingKey = ByteString.CopyFrom(sealing.ExportSubjectPublicKeyInfo()),
                Tags = { ["kind"] = "virtual" },
            },
        };
        using var handler = GrpcTransport.Tcp();
        handler.SslOptions = PeerTls.Joiner(JoinToken.Parse(token).Authority, TimeProvider.System, _ => { });
        using var channel = GrpcChannel.ForAddress(
            $"https://{members[0].Address}",
            new GrpcChannelOptions { HttpHandler = handler }
        );
        var admitted = await new Admission.AdmissionClient(channel).AdmitAsync(
            request,
            deadline: DateTime.UtcNow.AddSeconds(30),
            cancellationToken: stop
        );
        using var bare = X509CertificateLoader.LoadCertificate(admitted.Certificate.Span);
        return new Reporter(name, admitted, bare.CopyWithPrivateKey(key), members, counts);
    }

    public void Assign(IReadOnlyList<AssignedInstance> assigned) => Volatile.Write(ref _assigned, assigned);

    /// <summary>Sends reports until cancelled. The first report is sent at some point within the first interval.</summary>
    public async Task RunAsync(double phase, CancellationToken stop)
    {
        await Task.Delay(TimeSpan.FromSeconds(phase), stop);
        for (var at = 0; !stop.IsCancellationRequested; at = (at + 1) % _members.Count)
        {
            await ReportToAsync(new PeerEndpoint(_members[at].Node, _members[at].Address), stop);
        }
    }

    /// <summary>Sends reports to a member until the member replies that it is not the leader.</summary>
    private async Task ReportToAsync(PeerEndpoint member, CancellationToken stop)
    {
        for (var isAnswered = true; isAnswered; )
        {
            var due = Task.Delay(_last.IntervalMs, stop);
            isAnswered = await ReportAsync(member, stop);
            await due;
        }
    }

    public ValueTask DisposeAsync()
    {
        _forwarding.Dispose();
        _channels.Dispose();
        _certificate.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<bool> ReportAsync(PeerEndpoint member, CancellationToken stop)
    {
        _sequence++;
        var report = new ForwardRequest
        {
            Method = "/pryv.internal.v1.Peer/ReportAgent",
            Request = Report().ToByteString(),
            Actor = new Actor { Node = Name, Uid = -1 },
        };
        ForwardReply answer;
        try
        {
            answer = await _forwarding.CallAsync(
                member,
                report,
                CallDeadline.For(CallTimeout, Task.Delay(Timeout.Infinite, stop), stop)
            );
        }
        catch (Exception lost) when (lost is RpcException or TimeoutException && !stop.IsCancellationRequested)
        {
            // The machine is busy. Retry, as a real agent does.
            _counts.Add(0, lost.Message);
            return true;
        }

        _counts.Add(
            report.CalculateSize() + answer.CalculateSize(),
            answer.Status == 0 ? "" : $"{answer.Status} {answer.Message}"
        );
        _last = answer.Status == 0 ? AgentReportReply.Parser.ParseFrom(answer.Reply) : _last;
        return answer.Status == 0;
    }

    private AgentReport Report()
    {
        var report = new AgentReport
        {
            NodeId = _node,
            RunId = _run,
            Sequence = _sequence,
            Capacity = new Capacity
            {
                CpuMillis = 16_000,
                MemoryMb = 64_000,
                DiskFreeMb = 100_000,
            },
            Score = 80 + Random.Shared.Next(20),
            Applied = _last.Applied,
        };
        foreach (var assigned in Volatile.Read(ref _assigned))
        {
            report.Claims.Add(
                new LeaseClaim
                {
                    Component = assigned.Component,
                    Ordinal = assigned.Ordinal,
                    Generation = assigned.Generation,
                }
            );
            if (!assigned.IsRecorded)
            {
                report.Statuses.Add(
                    new StatusRecord
                    {
                        Component = assigned.Component,
                        Ordinal = assigned.Ordinal,
                        Generation = assigned.Generation,
                        SpecVersion = 1,
                        State = "healthy",
                    }
                );
            }
        }

        return report;
    }
}
