// Keeps a TLS context up to date with its files, and announces when its certificate expires.
#ifndef LITTLE_RAFT_NODE_CERTIFICATE_WATCHER_HPP
#define LITTLE_RAFT_NODE_CERTIFICATE_WATCHER_HPP

#include <asio/steady_timer.hpp>
#include <future>
#include <optional>

#include "../util/logger.hpp"
#include "../util/out_of_memory.hpp"
#include "../util/threads.hpp"
#include "certificates.hpp"

namespace little_raft::node::detail {

/// Certificates must be renewed without a restart, and unusable files must never replace a working
/// context. A job looks at the files once a second, so the loop never waits for them. They are read
/// when they have changed and then stayed the same, since a tool may write one after the other. The
/// context is replaced on the executor. Open connections go on as they are.
class CertificateWatcher {
 public:
    struct Options {
        CertificateFiles files;                ///< Without a certificate there is nothing to do.
        asio::ssl::context (*make_context)();  ///< Makes a context that lacks only the files.
        /// Peers have the same authorities, so a certificate that these refuse is of no use.
        bool is_mutual;
        Logger log;
        std::function<void()> check = {};  ///< Throws in the job if new files must not be used.
    };

    /// Construct the watcher before the files are first read, so that no change is missed.
    explicit CertificateWatcher(Options options) : options_(std::move(options)) {
        options_.files = options_.files.absolute();
        if (!options_.files.certificate.empty()) loaded_ = seen_ = options_.files.stamp();
    }
    CertificateWatcher(const CertificateWatcher&) = delete;

    /// The context was made from the files, and is replaced on the executor until stop().
    void start(const asio::any_io_executor& executor, asio::ssl::context& context) {
        if (options_.files.certificate.empty()) return;
        context_ = &context;
        timer_ = std::make_shared<asio::steady_timer>(executor);
        take_facts(CertificateFacts(context), "is");
        tick();
    }
    void stop() { timer_.reset(); }

    /// Returns when the certificate in force, or an authority above it, expires. Returns nothing
    /// without a certificate, and before start().
    std::optional<std::time_t> valid_until() const {
        return context_ ? std::optional(facts_.valid_until) : std::nullopt;
    }

 private:
    using Stamp = std::vector<std::int64_t>;
    struct Found {
        Stamp stamp;
        std::optional<asio::ssl::context> context = {};
        CertificateFacts facts = {};
        std::string error = {};
    };
    static constexpr std::time_t day = 24 * 60 * 60;
    /// The warning begins in the last fifth of a certificate's life, but not before its last month.
    static constexpr std::time_t warning_share = 5, warning_time_max = 30 * day;
    static constexpr std::chrono::seconds check_interval{1};

    void tick() {
        if (job_.valid() && job_.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
            take(job_.get());
        try {
            if (!job_.valid()) job_ = {"raft tls files", [this] { return load_if_changed(); }};
        } catch (const std::system_error& no_thread) {
            complain(no_thread.what());
        }
        announce_expiry();
        timer_->expires_after(check_interval);
        timer_->async_wait([this, life = std::weak_ptr(timer_)](std::error_code) {
            if (!life.expired()) tick();
        });
    }

    /// Runs in the job's thread, as do load() and require_usable(). They need no lock, because the
    /// fields that they read change only between jobs.
    Found load_if_changed() const {
        Found found{options_.files.stamp()};
        if (found.stamp == loaded_ || found.stamp != seen_) return found;
        try {
            asio::ssl::context context = load();
            found.facts = CertificateFacts(context);
            require_usable(found.facts);
            found.context = std::move(context);
        } catch (const std::exception& wrong) {
            found.error = cause_of(wrong);
        }
        return found;
    }

    asio::ssl::context load() const {
        const CertificateFiles& files = options_.files;
        for (const OptionFile& file : {files.ca_file(), files.certificate_file(), files.key_file()})
            file.refuse_pipe("all TLS files are reloaded when one changes");
        if (options_.check) options_.check();
        asio::ssl::context context = options_.make_context();
        files.load_into(context);
        return context;
    }

    /// A replica need not trust its own authority. But if it did, the new files must do so too.
    void require_usable(const CertificateFacts& facts) const {
        const std::string& name = options_.files.certificate;
        if (!facts.is_valid_now)
            throw std::runtime_error(fmt::format("{} is only valid from {} until {}", name,
                                                 to_text(facts.valid_from),
                                                 to_text(facts.valid_until)));
        if (options_.is_mutual && facts_.refusal.empty() && !facts.refusal.empty())
            throw std::runtime_error(fmt::format("{} cannot be verified with the CA file {}: {}",
                                                 name, options_.files.ca, facts.refusal));
    }

    /// Files that were refused are tried again each time, because the reason may pass.
    void take(Found found) {
        seen_ = found.stamp;
        if (!found.error.empty()) complain(found.error);
        if (!found.context) return;
        loaded_ = found.stamp;
        complaint_.clear();
        *context_ = std::move(*found.context);
        take_facts(std::move(found.facts), "was read again, and is");
    }

    /// Tools renew a certificate after two thirds of its life, as a rule, so the warning comes
    /// later.
    void take_facts(CertificateFacts facts, std::string_view verb) {
        facts_ = std::move(facts);
        const std::time_t life = facts_.valid_until - facts_.valid_from;
        announce_at_ = facts_.valid_until - std::min(life / warning_share, warning_time_max);
        options_.log.info("the certificate {} {} valid until {}", options_.files.certificate, verb,
                          to_text(facts_.valid_until));
    }

    void announce_expiry() {
        const std::time_t now = std::time(nullptr), end = facts_.valid_until;
        if (now < announce_at_) return;
        announce_at_ = now < end ? std::min(now + day, end) : now + day;
        if (now < end)
            options_.log.warn("the certificate {} or its CA expires at {}: renew it",
                              options_.files.certificate, to_text(end));
        else
            options_.log.error(
                "the certificate {} or its CA has expired, so new connections will fail",
                options_.files.certificate);
    }

    void complain(const std::string& why) {
        if (std::exchange(complaint_, why) != why)
            options_.log.warn("keeping the previous certificate: {}", why);
    }

    static std::string to_text(std::time_t time) {
        return fmt::format("{:%FT%TZ}", fmt::gmtime(time));
    }

    Options options_;
    asio::ssl::context* context_ = nullptr;
    std::shared_ptr<asio::steady_timer> timer_;  // Its handler may be called when this is gone.
    Stamp loaded_, seen_;  // The stamps of the files in force, and of those that a job last saw.
    CertificateFacts facts_;
    std::time_t announce_at_ = 0;
    std::string complaint_;  // The last complaint that was logged.
    ThreadJob<Found> job_;   // Last, because its destructor waits for the thread.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CERTIFICATE_WATCHER_HPP
