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
        var fields = Messages(CommandEnvelope.Descriptor).SelectMany(message => message.Fields.InFieldNumberOrder()).ToList();
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_RELEASED") is not null)
        {
            File.WriteAllLines(Released, fields.Select(Line).Order(StringComparer.Ordinal));
        }

        var released = File.ReadLines(Released).ToHashSet(StringComparer.Ordinal);
        Assert.Empty(released.Except(fields.Select(Line), StringComparer.Ordinal));
        Assert.All(fields, field =>
            Assert.True(
                SinceOf(field) == (released.Contains(Line(field)) ? 0 : CommandVersions.Known),
                $"{Line(field)}: mark a new field with [(since) = {CommandVersions.Known}], and a released one with nothing"
            )
        );
    }

    [Fact]
    public void A_command_needs_the_version_of_its_newest_part()
    {
        Assert.Equal(CommandVersions.Floor, CommandVersions.RequiredBy(Decide("place", "restart")));
        Assert.Equal(CommandVersions.Known, CommandVersions.RequiredBy(Decide("place", "what a later release does")));
    }

    [Theory]
    [InlineData("""{"name":"a","environment":{"ANY":"x"},"checks":[{"kind":"tcp"}]}""", true)]
    [InlineData("""{"name":"a","command":["${var.x}"]}""", true)]
    [InlineData("""{"name":"a","home":"move"}""", true)]
    [InlineData("""{"name":"a","hooks":{"freeze":{"command":["x"]}}}""", true)]
    [InlineData("""{"name":"a","hooks":{"a_new_one":{"command":["x"]}}}""", false)]
    [InlineData("""{"name":"a","checks":[{"kind":"a_new_one"}]}""", false)]
    [InlineData("""{"name":"a","routes":[{"host":"a","port":"b","a_new_one":[]}]}""", false)]
    [InlineData("""{"name":"a","home":"standby","stays_in":"group","hooks":{"release":{"command":["x"]}}}""", true)]
    [InlineData("""{"name":"a","checks":[{"kind":"https"}],"stop":{"signal":"SIGRTMIN+3"}}""", true)]
    [InlineData("""{"name":"a","update":{"rollback_data":true},"container":{"dns_search":["a"]}}""", true)]
    [InlineData("""{"name":"a","container":{"a_new_one":["a"]}}""", false)]
    [InlineData("""{"name":"a","nodes":3,"owner":"b","update_order":"start_first","networks":["c"]}""", true)]
    [InlineData("""{"name":"a","ports":[{"name":"b","exposure":"private"}],"clone":{"of":"c"}}""", true)]
    [InlineData("""{"name":"a","standby":1000}""", true)]
    [InlineData("""{"name":"a","standby":-1}""", true)]
    [InlineData("""{"name":"a","standby_after":1,"allow_from":["b"],"update":{"watch_requests":true}}""", true)]
    [InlineData("""{"name":"a","separate":[{"without_follower":"refuse","cache":true,"postgres_major":15}]}""", true)]
    [InlineData("""{"name":"a","routes":[{"host":"a","port":"b","sticky":true,"redirect":"c"}]}""", true)]
    [InlineData("""{"name":"a","separate":[{"parts":[{"archive":true}]}]}""", true)]
    [InlineData("""{"name":"a","parts":[{"mtu":1400}]}""", true)]
    [InlineData("""{"name":"a","standby_max_loss":0}""", true)]
    [InlineData("no json", true)]
    public void A_spec_with_a_new_key_or_choice_needs_the_newest_version(string json, bool isReleased) =>
        Assert.Equal(isReleased, SpecJson.IsReleased(json));

    private static CommandEnvelope Decide(params string[] actions) =>
        new() { Decide = new Decide { Decisions = { actions.Select(action => new Decision { Action = action }) } } };

    private static string Line(FieldDescriptor field) =>
        string.Create(CultureInfo.InvariantCulture, $"{field.ContainingType.Name}.{field.Name} = {field.FieldNumber}");

    private static uint SinceOf(FieldDescriptor field) => field.GetOptions()?.GetExtension(CommandExtensions.Since) ?? 0;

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
