using Pryvd.Mirror.Files;
using static Pryvd.Mirror.Gate.RuleBatch;

namespace Pryvd.Mirror.Gate;

/// <summary>The mark of a packet that must wait. A packet with either goes to <see cref="PacketQueue.HeldQueue"/>.</summary>
internal enum HoldMark : uint
{
    /// <summary>A copy should wait in the packet's place.</summary>
    Detach = 0x7414_0001,
    Hold,
}

/// <summary>The nftables chains that send a container's outgoing packets to its <see cref="PacketQueue"/>.</summary>
internal sealed class GateRules
{
    private const string Table = "pryvd_gate";

    /// <summary>The chains follow all translations of addresses.</summary>
    private const uint LeavePriority = 1_000;
    private const uint DetachPriority = LeavePriority + 1;
    private const uint HoldPriority = LeavePriority + 2;

    private const uint IPv4DestinationOffset = 16;

    /// <summary>
    /// Some kernels have only the target of iptables. It cannot be the first choice, because the kernel does not load its module
    /// for a table of both IP versions.
    /// </summary>
    private static volatile bool _lacksQueueStatement;

    private readonly RuleBatch _batch = new(Table);

    /// <summary>Replaces the rules that close the gate, in one step.</summary>
    /// <param name="siblings">The IPv4 addresses of the project's containers that have these rules too.</param>
    /// <param name="acceptsConnections">Whether the answer to a new connection passes at once.</param>
    public static void Load(Descriptor socket, uint[] siblings, bool acceptsConnections)
    {
        try
        {
            new GateRules().Load(socket, siblings, acceptsConnections, usesTarget: _lacksQueueStatement);
        }
        catch (PosixException failure) when (failure.Error == Errno.NoEntry && !_lacksQueueStatement)
        {
            new GateRules().Load(socket, siblings, acceptsConnections, usesTarget: true);
            _lacksQueueStatement = true;
        }
    }

    /// <summary>
    /// Loads the rules that replace a waiting packet with a copy, which the kernel charges to no socket. Without them, the packet
    /// itself waits.
    /// </summary>
    public static void LoadDetaching(Descriptor socket) => new GateRules().Detach(socket);

    private void Load(Descriptor socket, uint[] siblings, bool acceptsConnections, bool usesTarget)
    {
        _batch.BeginChain(Family.Both, "leave", LeavePriority);
        AcceptInternal(siblings);
        AcceptAcknowledgements(acceptsConnections);
        Accept(() => Match(HoldMark.Hold));
        _batch.Rule(() => _batch.Queue(PacketQueue.NewQueue, usesTarget));

        _batch.BeginChain(Family.Both, "hold", HoldPriority);
        foreach (var mark in Enum.GetValues<HoldMark>())
        {
            _batch.Rule(() =>
            {
                Match(mark);
                _batch.Queue(PacketQueue.HeldQueue, usesTarget);
            });
        }

        _batch.Load(socket, "loading the rule for NFQUEUE");
    }

    private void Detach(Descriptor socket)
    {
        const uint lengthOffset = 2;
        const uint fragmentOffset = 6;
        const int fitsAnyPath = 1280;
        const uint ipv6DestinationOffset = 24;
        const uint ipv6AddressBytes = 16;

        // The kernel forbids routers to fragment a copy, so a large packet that allows it waits itself.
        _batch.BeginChain(Family.IPv4, "detach", DetachPriority);
        Accept(() =>
        {
            _batch.Match(Header.Network, fragmentOffset, [0, 0]);
            _batch.Match(Header.Network, lengthOffset, [fitsAnyPath >> 8, fitsAnyPath & 0xff], Comparison.Greater);
        });
        _batch.Rule(() => ReplaceWithCopy(IPv4DestinationOffset, sizeof(uint)));

        _batch.BeginChain(Family.IPv6, "detach", DetachPriority);
        _batch.Rule(() => ReplaceWithCopy(ipv6DestinationOffset, ipv6AddressBytes));
        _batch.Load(socket, "loading the rules 'dup' and 'fib' of nftables");
    }

    /// <summary>
    /// The program gets no error for the dropped packet, because that comes from a queue. The copy of a broadcast or multicast would
    /// reach its receivers twice.
    /// </summary>
    private void ReplaceWithCopy(uint destinationOffset, uint addressBytes)
    {
        Match(HoldMark.Detach);
        _batch.MatchUnicast();
        _batch.Set(Meta.Mark, BitConverter.GetBytes((uint)HoldMark.Hold));
        _batch.Duplicate(destinationOffset, addressBytes);
        _batch.Decide(Verdict.Drop);
    }

    private void AcceptInternal(uint[] siblings)
    {
        const int loopback = 1;
        Accept(() => _batch.Match(Meta.OutputInterface, BitConverter.GetBytes(loopback)));
        foreach (var address in siblings)
        {
            Accept(() =>
            {
                _batch.Match(Meta.Version, [(byte)Family.IPv4]);
                _batch.Match(Header.Network, IPv4DestinationOffset, BitConverter.GetBytes(address));
            });
        }
    }

    /// <summary>The kernel sends these segments by itself. Only an empty segment is as short as both of its headers.</summary>
    private void AcceptAcknowledgements(bool acceptsConnections)
    {
        const byte tcp = 6;
        const uint wordsOffset = 12;
        const byte acknowledges = 0x10;
        const byte synchronizes = 0x02;
        const int ipv4HeaderBytes = 20;

        // Without options, with timestamps, and with timestamps and one to three selective acknowledgements.
        foreach (var words in (int[])[5, 8, 11, 13, 15])
        {
            Accept(() =>
            {
                _batch.Match(Meta.Length, BitConverter.GetBytes(ipv4HeaderBytes + (words * sizeof(int))));
                _batch.Match(Meta.Protocol, [tcp]);
                _batch.Match(Header.Transport, wordsOffset, [(byte)(words << 4), acknowledges]);
            });
        }

        if (acceptsConnections)
        {
            Accept(() =>
            {
                _batch.Match(Meta.Protocol, [tcp]);
                _batch.Match(Header.Transport, wordsOffset + 1, [synchronizes | acknowledges]);
            });
        }
    }

    private void Match(HoldMark mark) => _batch.Match(Meta.Mark, BitConverter.GetBytes((uint)mark));

    private void Accept(Action writeMatches) =>
        _batch.Rule(() =>
        {
            writeMatches();
            _batch.Decide(Verdict.Accept);
        });
}
