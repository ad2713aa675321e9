using System.Globalization;
using Google.Protobuf.Reflection;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Commands;

/// <summary>M13: the leader knows which command version each command, field and enum value requires.</summary>
public sealed class FieldVersionTests
{
    private static readonly string Released = Path.Combine(
        Repository.Root,
        "tests/Pryvd.Core.Tests/Commands/released-fields.txt"
    );

    /// <summary>Older nodes would ignore a field without a version annotation, and their rows would diverge.</summary>
    [Fact]
    public void Released_fields_stay_and_new_fields_are_annotated_with_the_current_version()
    {
        var fields = Messages(CommandEnvelope.Descriptor)
            .SelectMany(message => message.Fields.InFieldNumberOrder())
            .ToDictionary(Line, SinceOf);
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_RELEASED") is not null)
        {
            File.WriteAllLines(
                Released,
                fields.Select(field => $"{field.Key} since {field.Value}").Order(StringComparer.Ordinal)
            );
        }

        var released = File.ReadLines(Released).ToHashSet(StringComparer.Ordinal);
        Assert.Empty(released.Except(fields.Select(field => $"{field.Key} since {field.Value}"), StringComparer.Ordinal));
        Assert.All(fields.Where(field => !released.Contains($"{field.Key} since {field.Value}")), field =>
            Assert.True(
                field.Value == CommandVersions.Known,
                $"mark it in command.proto: {field.Key} [(since) = {CommandVersions.Known}]"
            )
        );
    }

    [Fact]
    public void A_command_needs_the_version_of_its_newest_part()
    {
        Assert.Equal(
            1u,
            CommandVersions.RequiredBy(
                new CommandEnvelope
                {
                    ChangeComponent = new ChangeComponent { Name = "a", Stopped = true },
                }
            )
        );
        Assert.Equal(
            2u,
            CommandVersions.RequiredBy(
                new CommandEnvelope
                {
                    ChangeComponent = new ChangeComponent { Name = "a", Paused = false },
                }
            )
        );
        Assert.Equal(1u, CommandVersions.RequiredBy(Decide("place")));
        Assert.Equal(2u, CommandVersions.RequiredBy(Decide("place", "restart")));
        Assert.Equal(
            2u,
            CommandVersions.RequiredBy(
                new CommandEnvelope { PutJob = new PutJob { Decisions = { new Decision { Action = "move" } } } }
            )
        );
        Assert.Equal(CommandVersions.Known, CommandVersions.RequiredBy(Decide("what a later release does")));
    }

    [Theory]
    [InlineData("""{"name":"a","environment":{"ANY":"x"},"checks":[{"kind":"tcp"}]}""", 1)]
    [InlineData("""{"name":"a","command":["${var.x}"]}""", 2)]
    [InlineData("""{"name":"a","home":"move"}""", 2)]
    [InlineData("""{"name":"a","hooks":{"freeze":{"command":["x"]}}}""", 2)]
    [InlineData("""{"name":"a","hooks":{"a_new_one":{"command":["x"]}}}""", 9)]
    [InlineData("""{"name":"a","checks":[{"kind":"a_new_one"}]}""", 9)]
    [InlineData("""{"name":"a","routes":[{"host":"a","port":"b","a_new_one":[]}]}""", 9)]
    [InlineData("""{"name":"a","home":"standby","stays_in":"group","hooks":{"release":{"command":["x"]}}}""", 4)]
    [InlineData("""{"name":"a","checks":[{"kind":"https"}],"stop":{"signal":"SIGRTMIN+3"}}""", 4)]
    [InlineData("""{"name":"a","update":{"rollback_data":true},"container":{"dns_search":["a"]}}""", 4)]
    [InlineData("""{"name":"a","container":{"a_new_one":["a"]}}""", 9)]
    [InlineData("""{"name":"a","nodes":3,"owner":"b","update_order":"start_first","networks":["c"]}""", 5)]
    [InlineData("""{"name":"a","ports":[{"name":"b","exposure":"private"}],"clone":{"of":"c"}}""", 5)]
    [InlineData("""{"name":"a","standby":1000}""", 4)]
    [InlineData("""{"name":"a","standby":-1}""", 7)]
    [InlineData("""{"name":"a","standby_after":1,"allow_from":["b"],"update":{"watch_requests":true}}""", 6)]
    [InlineData("""{"name":"a","separate":[{"without_follower":"refuse","cache":true,"postgres_major":15}]}""", 6)]
    [InlineData("""{"name":"a","routes":[{"host":"a","port":"b","sticky":true,"redirect":"c"}]}""", 6)]
    [InlineData("""{"name":"a","separate":[{"parts":[{"archive":true}]}]}""", 7)]
    [InlineData("""{"name":"a","parts":[{"mtu":1400}]}""", 7)]
    [InlineData("no json", 1)]
    public void A_spec_needs_the_version_of_its_newest_key_or_choice(string json, uint version) =>
        Assert.Equal(version, SpecVersions.RequiredVersion(json, newest: 9));

    private static CommandEnvelope Decide(params string[] actions) =>
        new() { Decide = new Decide { Decisions = { actions.Select(action => new Decision { Action = action }) } } };

    private static string Line(FieldDescriptor field) =>
        string.Create(CultureInfo.InvariantCulture, $"{field.ContainingType.Name}.{field.Name} = {field.FieldNumber}");

    private static uint SinceOf(FieldDescriptor field) =>
        Math.Max(field.GetOptions()?.GetExtension(CommandExtensions.Since) ?? 1, 1);

    private static IEnumerable<MessageDescriptor> Messages(MessageDescriptor root)
    {
        var found = new List<MessageDescriptor> { root };
        for (var i = 0; i < found.Count; i++)
        {
            found.AddRange(
                found[i]
                    .Fields.InFieldNumberOrder()
                    .Where(field => field is { FieldType: FieldType.Message, IsMap: false })
                    .Select(field => field.MessageType)
                    .Where(type => !found.Contains(type))
            );
        }

        return found;
    }
}
